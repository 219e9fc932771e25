//! Enums for codes that a newer version may add to.

use schemars::{Schema, json_schema};

/// Declares an enum of codes. An unknown code is kept in the variant `Other`, so it is written as it was read.
macro_rules! codes {
    ($(#[doc = $about:literal])* $name:ident { $($(#[doc = $doc:literal])* $variant:ident = $code:literal,)* }) => {
        $(#[doc = $about])*
        #[derive(Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
        #[serde(from = "String", into = "String")]
        pub enum $name {
            $($(#[doc = $doc])* $variant,)*
            /// Any other code, such as one of a newer version.
            Other(String),
        }

        impl $name {
            /// The code as in JSON.
            #[must_use]
            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$variant => $code,)*
                    Self::Other(code) => code,
                }
            }
        }

        impl From<&str> for $name {
            fn from(code: &str) -> Self {
                match code {
                    $($code => Self::$variant,)*
                    other => Self::Other(other.to_owned()),
                }
            }
        }

        impl From<String> for $name {
            fn from(code: String) -> Self {
                code.as_str().into()
            }
        }

        impl From<$name> for String {
            fn from(code: $name) -> Self {
                code.as_str().to_owned()
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl schemars::JsonSchema for $name {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                $crate::code::schema(concat!($($about),*), &[$(($code, concat!($($doc),*))),*])
            }
        }

        /// Logs show the code as in JSON.
        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Debug::fmt(self.as_str(), f)
            }
        }
    };
}
pub(crate) use codes;

/// The schema of a text that is one of these codes, each with its description, or any other.
pub(crate) fn schema(about: &str, codes: &[(&str, &str)]) -> Schema {
    let known = codes.iter().map(|(code, doc)| json_schema!({"const": code, "description": doc}));
    let mut schema = json_schema!({"description": about, "oneOf": known.collect::<Vec<_>>()});
    allow_others(&mut schema);
    schema
}

/// Lets the schema of an enum accept the codes that a newer version adds.
pub(crate) fn allow_others(schema: &mut Schema) {
    let mut variants = match schema.remove("oneOf") {
        Some(serde_json::Value::Array(variants)) => variants,
        _ => vec![json_schema!({"enum": schema.remove("enum")}).into()],
    };
    variants.push(json_schema!({"description": "New codes may be added."}).into());
    schema.insert("type".to_owned(), "string".into());
    schema.insert("anyOf".to_owned(), variants.into());
}

#[cfg(test)]
mod tests {
    use crate::status::ServiceState;

    #[test]
    fn known_and_unknown_codes_are_written_as_they_were_read() {
        let line = r#"["active","Active","from-the-future",""]"#;
        let read: Vec<ServiceState> = serde_json::from_str(line).unwrap();
        assert!(matches!(&read[..], [ServiceState::Active, ServiceState::Other(_), ..]), "{read:?}");
        assert_eq!(serde_json::to_string(&read).unwrap(), line);
    }
}
