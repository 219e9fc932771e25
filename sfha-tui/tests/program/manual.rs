//! A reader finds each page of the manual: from the index, from the other language and from other pages.

use std::fs;
use std::path::{Path, PathBuf};

/// The folder of each language, and the README that has its index.
const MANUALS: [(&str, &str); 2] = [("docs/en", "README.en.md"), ("docs/fr", "README.md")];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").canonicalize().unwrap()
}

fn pages(folder: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(root().join(folder)).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

/// A page without its code blocks.
fn prose(page: &Path) -> String {
    fs::read_to_string(page).unwrap().split("```").step_by(2).collect()
}

/// The targets of the links that stay in the repository.
fn links(text: &str) -> impl Iterator<Item = &str> {
    text.split("](").skip(1).filter_map(|rest| rest.split(')').next()).filter(|link| !link.contains("://"))
}

/// The anchors that GitHub gives to the headings of a page.
fn anchors(page: &Path) -> Vec<String> {
    let anchor = |heading: &str| {
        let words = heading.trim_start_matches(['#', ' ']).to_lowercase().replace(' ', "-");
        words.chars().filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter)).collect()
    };
    prose(page).lines().filter(|line| line.starts_with('#')).map(anchor).collect()
}

/// The page in another folder that the line below the title links to.
fn twin(page: &Path) -> Option<PathBuf> {
    let text = prose(page);
    let link = links(text.lines().nth(2)?).next()?;
    page.with_file_name(link).canonicalize().ok().filter(|twin| twin.parent() != page.parent())
}

#[test]
fn every_page_links_to_its_twin_which_links_back() {
    let mut alone: Vec<PathBuf> = MANUALS.iter().flat_map(|(folder, _)| pages(folder)).collect();
    alone.retain(|page| twin(page).and_then(|other| twin(&other)).as_ref() != Some(page));
    assert_eq!(alone, Vec::<PathBuf>::new());
}

#[test]
fn every_page_is_in_the_index_once() {
    for (folder, readme) in MANUALS {
        let text = prose(&root().join(readme));
        let (_, index) = text.split_once("\n## Documentation\n").unwrap();
        for page in pages(folder) {
            let entries = links(index).filter(|link| root().join(link) == page).count();
            assert_eq!(entries, 1, "{readme}: {}", page.display());
        }
    }
}

#[test]
fn every_link_leads_to_a_file_and_its_heading() {
    let mut dead = Vec::new();
    for page in ["", "docs", "docs/decisions", "docs/json", "docs/en", "docs/fr"].into_iter().flat_map(pages)
    {
        for link in links(&prose(&page)) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            if !target.exists() || !anchor.is_empty() && !anchors(&target).iter().any(|it| it == anchor) {
                dead.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert_eq!(dead, Vec::<String>::new());
}
