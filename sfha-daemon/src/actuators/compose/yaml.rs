//! Reads what Compose prints.
//!
//! Version 1 writes YAML 1.1, in which `4512e87` and `0o17` are strings and need no quotes. Our parser takes them for numbers.

use std::fmt;

use serde::de::{Deserialize as _, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// The parser's errors are dropped: they could quote a secret.
pub fn parse(text: &[u8]) -> Option<Value> {
    let first: Value = serde_yaml::from_slice(text).ok()?;
    Again(&first).deserialize(serde_yaml::Deserializer::from_slice(text)).ok()
}

/// Reads a value a second time, to see how its numbers were written.
struct Again<'a>(&'a Value);

impl<'de> DeserializeSeed<'de> for Again<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, input: D) -> Result<Value, D::Error> {
        match self.0 {
            Value::Array(_) | Value::Object(_) => input.deserialize_any(self),
            Value::Number(number) => {
                let text = String::deserialize(input)?;
                Ok(if text == number.to_string() && !text.contains('e') {
                    self.0.clone()
                } else {
                    text.into()
                })
            }
            _ => Value::deserialize(input),
        }
    }
}

impl<'de> Visitor<'de> for Again<'_> {
    type Value = Value;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a list or a map")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut input: A) -> Result<Value, A::Error> {
        let mut all = Vec::new();
        while let Some(value) = input.next_element_seed(Again(&self.0[all.len()]))? {
            all.push(value);
        }
        Ok(all.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut input: A) -> Result<Value, A::Error> {
        let mut all = Map::new();
        while let Some(key) = input.next_key::<String>()? {
            let value = input.next_value_seed(Again(&self.0[&key]))?;
            all.insert(key, value);
        }
        Ok(all.into())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_plain_numbers_are_numbers() {
        let expected = serde_json::json!({"a": ["4512e87", "1e3", "0o17", "089", 80, -1, 0.5, true, null], "b": ["1e3"], "c": ["1e3"]});
        assert_eq!(
            super::parse(b"a: [4512e87, 1e3, 0o17, 089, 80, -1, 0.5, true, null]\nb: &b [1e3]\nc: *b")
                .unwrap(),
            expected
        );
    }
}
