//! The menu of operations: one group at a time, or what a search finds in all.

use tui_input::InputRequest;

use super::{App, Group, Item, Kind, Popup, Stage, View};

impl App {
    pub fn shows_menu(&self) -> bool {
        matches!(self.nav.popup, Some(Popup::Menu(_)))
    }

    /// The operations that the menu offers now. A search lists those whose title matches first.
    pub fn offered(&self) -> Vec<Kind> {
        let all = || Kind::ALL.iter().copied().filter(|kind| self.offers(*kind));
        let Some(search) = self.nav.search.as_ref().filter(|_| self.shows_menu()) else {
            return all().collect();
        };
        let words = folded(search.value());
        let is_found = |text: String| words.split_whitespace().all(|word| folded(&text).contains(word));
        let mut found =
            Vec::from_iter(all().filter(|kind| is_found(kind.title(self) + " " + &kind.about(self))));
        found.sort_by_key(|kind| !is_found(kind.title(self)));
        found
    }

    /// Opens it at an operation that went on in the background, or at the group of the view.
    pub(super) fn menu(&mut self) {
        let kinds = self.offered();
        if kinds.is_empty() {
            return self.refuse();
        }
        let group = match (self.nav.view, self.subject()) {
            (View::Resources, Some(Item::Vip(_))) => Group::Vips,
            (View::Nodes, _) => Group::Nodes,
            (View::Mesh, _) => Group::Mesh,
            (View::Fencing, _) => Group::Failures,
            _ => Group::Services,
        };
        let begun =
            self.wizards.parked.iter().rfind(|it| !matches!(it.stage, Stage::Form | Stage::Review { .. }));
        let line = kinds.iter().position(|kind| begun.map_or(kind.group() == group, |it| it.kind == *kind));
        self.nav.popup = Some(Popup::Menu(line.unwrap_or(0)));
    }

    /// Each group that has operations, with its first line.
    pub fn groups(&self) -> Vec<(Group, usize)> {
        let all = Vec::from_iter(self.offered().into_iter().map(Kind::group));
        all.iter().copied().zip(0..).filter(|(group, line)| !all[..*line].contains(group)).collect()
    }

    /// After the last group comes the first.
    pub(super) fn next_group(&mut self, by: i32) {
        let (groups, Some(Popup::Menu(line))) = (self.groups(), &mut self.nav.popup) else { return };
        let Some(at) = groups.iter().rposition(|(_, first)| first <= line) else { return };
        *line = groups[(at + if by < 0 { groups.len() - 1 } else { 1 }) % groups.len()].1;
    }

    pub(super) fn search_menu(&mut self, request: InputRequest) {
        if let Some(search) = &mut self.nav.search {
            search.handle(request);
            self.nav.popup = Some(Popup::Menu(0));
        }
    }

    /// Begins the operation in that line of the menu, with the selection as the proposed answer.
    pub(super) fn pick(&mut self, line: usize) {
        if let Some(kind) = self.offered().get(line).copied() {
            self.nav.search = None;
            let target = (kind.operation().target)(self, self.subject().as_ref()).ok().flatten();
            self.begin(kind, target.as_deref(), false);
        }
    }
}

/// As it is typed in a hurry: without capitals and accents.
fn folded(text: &str) -> String {
    let plain = |c| match c {
        'é' | 'è' | 'ê' => 'e',
        'à' | 'â' => 'a',
        'ô' => 'o',
        'î' => 'i',
        'ù' | 'û' => 'u',
        'ç' => 'c',
        '’' => '\'',
        other => other,
    };
    text.to_lowercase().replace('œ', "oe").chars().map(plain).collect()
}
