//! The languages, and the `t!` macro, which checks ids and arguments at compile time.

use std::borrow::Cow;
use std::cell::Cell;
use std::sync::LazyLock;

use i18n_embed::fluent::FluentLanguageLoader;
use i18n_embed::{I18nAssets, LanguageLoader};

mod elision;
#[cfg(test)]
pub(crate) mod tests;

pub const FRENCH: &str = include_str!("../../../i18n/fr/sfha_tui.ftl");
pub const ENGLISH: &str = include_str!("../../../i18n/en/sfha_tui.ftl");

/// A message in the language of this thread: `t!("id", name = value)`.
macro_rules! t {
    ($id:literal) => { i18n_embed_fl::fl!($crate::text::i18n::loader(), $id) };
    ($id:literal, $($args:tt)*) => { i18n_embed_fl::fl!($crate::text::i18n::loader(), $id, $($args)*) };
}
pub(crate) use t;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lang {
    /// The default.
    French,
    /// Chosen by `--lang`, `SFHA_LANG` or the locale.
    English,
}

thread_local! {
    static CURRENT: Cell<Lang> = const { Cell::new(Lang::French) };
}

/// Sets the language of this thread.
pub fn set(lang: Lang) {
    CURRENT.set(lang);
}

pub fn current() -> Lang {
    CURRENT.get()
}

/// The messages in the language of this thread.
pub fn loader() -> &'static FluentLanguageLoader {
    static FR: LazyLock<FluentLanguageLoader> = LazyLock::new(|| load("fr"));
    static EN: LazyLock<FluentLanguageLoader> = LazyLock::new(|| load("en"));
    match current() {
        Lang::French => &FR,
        Lang::English => &EN,
    }
}

fn load(tag: &str) -> FluentLanguageLoader {
    // There is no second language to fall back on: a test ensures that both have the same messages, and parsing both
    // would slow down every start.
    let loader = FluentLanguageLoader::new("sfha_tui", tag.parse().expect("a language tag"));
    loader.load_fallback_language(&Catalogues).expect("the catalogues are compiled in");
    loader.set_use_isolating(false);
    loader.with_bundles_mut(|bundle| {
        let added = bundle.add_function("PACKAGE_MANAGER", |_, _| sfha_proto::package_manager().into());
        added.and(bundle.add_function(elision::FUNCTION, elision::ending)).expect("they are added once");
    });
    loader
}

struct Catalogues;

impl I18nAssets for Catalogues {
    fn get_files(&self, file_path: &str) -> Vec<Cow<'_, [u8]>> {
        match file_path {
            "fr/sfha_tui.ftl" => vec![Cow::Owned(elision::prepared(FRENCH).into_bytes())],
            "en/sfha_tui.ftl" => vec![Cow::Borrowed(ENGLISH.as_bytes())],
            _ => Vec::new(),
        }
    }

    fn filenames_iter(&self) -> Box<dyn Iterator<Item = String> + '_> {
        Box::new(["fr/sfha_tui.ftl", "en/sfha_tui.ftl"].into_iter().map(str::to_owned))
    }
}

/// Chooses the language from `--lang`, `SFHA_LANG`, and the locale, in this order. Anything but English means French.
/// `--lang` is read here because help and usage errors need the language before the command line is parsed.
pub fn choose<'a>(args: impl Iterator<Item = &'a str>, env: impl Fn(&str) -> Option<String>) -> Lang {
    let set = |name: &str| env(name).filter(|value| !value.is_empty());
    flag(args)
        .or_else(|| set("SFHA_LANG"))
        .or_else(|| ["LC_ALL", "LC_MESSAGES", "LANG"].iter().find_map(|name| set(name)))
        .map_or(Lang::French, |tag| named(&tag))
}

fn named(tag: &str) -> Lang {
    let language = tag.split(['_', '-', '.', '@']).next().unwrap_or_default();
    if language.eq_ignore_ascii_case("en") { Lang::English } else { Lang::French }
}

fn flag<'a>(mut args: impl Iterator<Item = &'a str>) -> Option<String> {
    while let Some(arg) = args.next() {
        if arg == "--" {
            return None;
        }
        if arg == "--lang" {
            return args.next().map(str::to_owned);
        }
        if let Some(value) = arg.strip_prefix("--lang=") {
            return Some(value.to_owned());
        }
    }
    None
}
