//! Enums for codes that a newer version may add to.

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

        /// Logs show the code as in JSON.
        impl std::fmt::Debug for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Debug::fmt(self.as_str(), f)
            }
        }
    };
}
pub(crate) use codes;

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
