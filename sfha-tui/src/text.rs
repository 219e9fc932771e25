//! Turns codes and values into sentences, in French and English.

pub mod arguments;
pub mod escape;
pub mod fencing;
pub mod finding;
pub mod format;
pub mod happened;
pub mod i18n;
pub mod paint;
pub mod problem;
pub mod words;

pub(crate) use i18n::t;
