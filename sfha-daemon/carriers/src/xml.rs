//! An XML answer as a tree, without attributes.

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;

use crate::Result;
use crate::context::unexpected;

/// A tree is dropped recursively.
const MAX_DEPTH: usize = 32;

#[derive(Default, Clone)]
pub struct Element {
    name: String,
    text: String,
    children: Vec<Element>,
}

impl Element {
    /// The root, if the document is complete.
    pub fn parse(text: &str) -> Option<Self> {
        let mut reader = Reader::from_str(text);
        reader.config_mut().expand_empty_elements = true;
        let mut open: Vec<Self> = Vec::new();
        while open.len() <= MAX_DEPTH {
            match (reader.read_event().ok()?, open.last_mut()) {
                (Event::Start(tag), _) => {
                    let name = tag.local_name().into_inner().to_owned();
                    open.push(Self { name, ..Self::default() });
                }
                (Event::Text(text), Some(element)) => element.text += &text,
                (Event::GeneralRef(name), Some(element)) => match name.resolve_char_ref().ok()? {
                    Some(character) => element.text.push(character),
                    None => element.text += resolve_xml_entity(&name)?,
                },
                (Event::End(_), _) => {
                    let closed = open.pop()?;
                    let Some(parent) = open.last_mut() else { return Some(closed) };
                    parent.children.push(closed);
                }
                (Event::Eof, _) => break,
                _ => {}
            }
        }
        None
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    fn at(&self, path: &str) -> Option<&Self> {
        path.split('/').try_fold(self, |parent, name| parent.children.iter().find(|child| child.name == name))
    }

    /// Empty if there is no such element.
    pub fn text(&self, path: &str) -> &str {
        self.at(path).map_or("", |element| element.text.trim())
    }

    pub fn items(&self, path: &str) -> Result<&[Self]> {
        self.at(path).map(|element| element.children.as_slice()).ok_or_else(unexpected)
    }
}
