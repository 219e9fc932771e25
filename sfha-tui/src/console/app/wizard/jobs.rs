//! Wizards whose plan or work is a job, and the text that they show.

use super::load::Load;
use super::{App, Sentence, Stage, Wizard};
use crate::console::app::Effect;
use crate::jobs::Job;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

/// Reports of a job that are kept.
const MAX_PROGRESS: usize = 8;

/// The part of a plan that a job finds out. Nothing is confirmed without it.
#[derive(Debug, Clone, Default)]
pub enum Preview {
    #[default]
    None,
    /// With the tag of the job.
    Pending(u64),
    Ready(Vec<Sentence>),
    /// The job runs again. Until it finds something else, the plan can be confirmed.
    Renewing(u64, Vec<Sentence>),
}

impl Preview {
    pub(super) fn lines(&self) -> Vec<Sentence> {
        match self {
            Self::None => Vec::new(),
            Self::Pending(_) => vec![(Tone::Dim, t!("plan-examining"))],
            Self::Ready(lines) | Self::Renewing(_, lines) => lines.clone(),
        }
    }
}

impl App {
    /// Returns its tag.
    pub(super) fn run_job(&mut self, job: Job) -> u64 {
        self.wizards.last_tag += 1;
        self.out.push(Effect::Run(self.wizards.last_tag, job));
        self.wizards.last_tag
    }

    pub(super) fn preview(&mut self) {
        let wizard = self.wizards.open.as_ref().filter(|_| self.wizards.in_review());
        let Some(job) = wizard.and_then(|wizard| Some(wizard.kind.operation().preview?(self, wizard))) else {
            return;
        };
        let tag = self.run_job(job);
        if let Some(wizard) = &mut self.wizards.open {
            wizard.preview = Preview::Pending(tag);
        }
    }

    /// Another operator may have changed the setting that the plan is about.
    pub(super) fn preview_again(&mut self) {
        let Some(wizard) =
            self.wizards.open.as_ref().filter(|it| it.kind.operation().loads == Some(Load::Settings))
        else {
            return;
        };
        let before = wizard.preview.clone();
        self.preview();
        if let (Preview::Ready(lines) | Preview::Renewing(_, lines), Some(wizard)) =
            (before, &mut self.wizards.open)
            && let Preview::Pending(tag) = wizard.preview
        {
            wizard.preview = Preview::Renewing(tag, lines);
        }
    }

    pub(in crate::console::app) fn job_progress(&mut self, tag: u64, line: Sentence) {
        if let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(tag)) {
            wizard.progress.push(line);
            wizard.progress.drain(..wizard.progress.len().saturating_sub(MAX_PROGRESS));
        }
    }

    pub(in crate::console::app) fn job_ended(&mut self, tag: u64, outcome: Result<Vec<Sentence>, Problem>) {
        let previews = |it: &&mut Wizard| matches!((&it.stage, &it.preview), (Stage::Review { .. }, Preview::Pending(own) | Preview::Renewing(own, _)) if *own == tag);
        if let Some(wizard) = self.wizards.open.as_mut().filter(previews) {
            if !outcome.as_ref().is_ok_and(|lines| *lines == wizard.preview.lines() && !lines.is_empty()) {
                self.wizards.review_since = self.now;
            }
            match outcome {
                Ok(lines) => wizard.preview = Preview::Ready(lines),
                Err(problem) => wizard.stage = Stage::Failed(problem),
            }
            return;
        }
        if let Some(wizard) = self.wizards.parked.iter().find(|wizard| wizard.runs(tag)) {
            match (&outcome, wizard.kind.title(self)) {
                (Ok(_), title) => self.notify(Tone::Plain, t!("notice-done-aside", title = title)),
                (Err(_), title) => self.notify(Tone::Bad, t!("notice-failed-aside", title = title)),
            }
        }
        if let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(tag)) {
            wizard.stage = outcome.map_or_else(Stage::Failed, |lines| Stage::Done { lines });
            wizard.ended_at = self.now;
        }
    }

    /// The plan or the outcome, which may be longer than the window.
    pub fn sentences(&self, wizard: &Wizard) -> Vec<Sentence> {
        match &wizard.stage {
            Stage::Review { .. } => self.plan(wizard),
            Stage::Done { lines } => [lines.clone(), self.follow_up(wizard)].concat(),
            Stage::Failed(problem) => {
                let next = problem.next.clone().map(|next| (Tone::Plain, next));
                [(Tone::Bad, problem.message.clone())].into_iter().chain(next).collect()
            }
            _ => Vec::new(),
        }
    }

    pub(in crate::console::app) fn scroll_wizard(&mut self, by: i32) {
        let Some(wizard) = &self.wizards.open else { return };
        let count: usize = self.sentences(wizard).iter().map(|(_, text)| text.lines().count()).sum();
        if let Some(wizard) = &mut self.wizards.open {
            wizard.scroll = wizard.scroll.saturating_add_signed(by as isize).min(count.saturating_sub(1));
        }
    }
}
