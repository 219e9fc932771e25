//! The metadata of fence agents and OCF resource agents: the parameters and actions that an agent describes in XML.

use std::collections::BTreeMap;
use std::time::Duration;

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

/// A parameter.
#[derive(Debug, Default, PartialEq, Eq)]
struct Parameter {
    required: bool,
    default: Option<String>,
    deprecated: bool,
    /// The deprecated name of the same parameter.
    obsoletes: Option<String>,
    kind: String,
    /// The values that a `select` allows, or that the description of a `boolean` quotes: some have a third one.
    options: Vec<String>,
    /// Its command-line option: the same for both names of a parameter.
    option: String,
}

/// An action of a resource agent, with the times that the agent suggests.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Action {
    /// Time limit.
    pub timeout: Option<Duration>,
    /// Time between two monitors.
    pub interval: Option<Duration>,
}

/// The metadata of an agent.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    parameters: BTreeMap<String, Parameter>,
    actions: BTreeMap<String, Action>,
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let attribute = tag.try_get_attribute(name).ok().flatten()?;
    quick_xml::escape::unescape(&attribute.value).ok().map(|text| text.into_owned())
}

/// Accepts `20s`, and `20` for seconds.
fn duration(text: &str) -> Option<Duration> {
    text.parse().ok().map(Duration::from_secs).or_else(|| humantime::parse_duration(text).ok())
}

impl Metadata {
    /// `None` if the text is not an agent's metadata.
    pub fn parse(text: &str) -> Option<Self> {
        let mut reader = Reader::from_str(text);
        let (mut parameters, mut actions) = (BTreeMap::new(), BTreeMap::new());
        let mut current: Option<(String, Parameter)> = None;
        loop {
            match reader.read_event().ok()? {
                Event::Start(tag) | Event::Empty(tag) => match tag.name().as_ref() {
                    "parameter" => {
                        let parameter = Parameter {
                            required: attribute(&tag, "required").as_deref() == Some("1"),
                            deprecated: attribute(&tag, "deprecated").as_deref() == Some("1"),
                            obsoletes: attribute(&tag, "obsoletes"),
                            ..Parameter::default()
                        };
                        current = Some((attribute(&tag, "name")?, parameter));
                    }
                    "getopt" => {
                        if let Some((_, parameter)) = &mut current {
                            parameter.option = attribute(&tag, "mixed").unwrap_or_default();
                        }
                    }
                    "content" => {
                        if let Some((_, parameter)) = &mut current {
                            parameter.kind = attribute(&tag, "type").unwrap_or_default();
                            // Resource agents give an empty default to parameters that have none.
                            parameter.default =
                                attribute(&tag, "default").filter(|default| !default.is_empty());
                        }
                    }
                    "option" => {
                        if let (Some((_, parameter)), Some(value)) = (&mut current, attribute(&tag, "value"))
                        {
                            parameter.options.push(value);
                        }
                    }
                    "action" => {
                        let time = |name| attribute(&tag, name).as_deref().and_then(duration);
                        let action = Action { timeout: time("timeout"), interval: time("interval") };
                        // An agent with several levels of monitoring lists the plain one first.
                        actions.entry(attribute(&tag, "name")?).or_insert(action);
                    }
                    _ => {}
                },
                Event::Text(text) => {
                    if let Some((_, parameter)) = &mut current {
                        parameter.options.extend(text.split('"').skip(1).step_by(2).map(str::to_owned));
                    }
                }
                Event::End(tag) if tag.name().as_ref() == "parameter" => {
                    parameters.extend(current.take());
                }
                Event::Eof => break,
                _ => {}
            }
        }
        let is_empty = parameters.is_empty() && actions.is_empty();
        (!is_empty).then_some(Self { parameters, actions })
    }

    /// An action; `None` if the agent does not have it.
    pub fn action(&self, name: &str) -> Option<&Action> {
        self.actions.get(name)
    }

    /// Whether the agent can be asked if a node is on.
    pub fn has_status(&self) -> bool {
        self.actions.contains_key("status")
    }

    /// How long the agent may take to switch a node off with these parameters: it logs in, asks for the status, gives
    /// the order, and asks again until the node is off.
    pub fn call_time(&self, given: &BTreeMap<&str, String>) -> Duration {
        let seconds = |name: &str| {
            let default = || self.parameters.get(name)?.default.as_deref();
            let text = given.get(name).map(String::as_str).or_else(default);
            text.and_then(|text| text.parse::<u64>().ok()).unwrap_or_default()
        };
        let orders = seconds("shell_timeout").saturating_mul(3);
        let waits = ["delay", "login_timeout", "power_wait", "power_timeout"].map(seconds);
        Duration::from_secs(waits.into_iter().fold(orders, u64::saturating_add))
    }

    /// Checks parameters; the value of a secret is `None`. Returns the name of the first wrong one, and why.
    pub fn check(&self, given: &BTreeMap<&str, Option<&str>>) -> Result<(), (String, &'static str)> {
        for (name, value) in given {
            let parameter = self.parameters.get(*name).ok_or_else(|| ((*name).to_owned(), "unknown"))?;
            if let Some(value) = value
                && !parameter.takes(value)
            {
                return Err(((*name).to_owned(), "value"));
            }
        }
        let required = self.parameters.iter().filter(|(name, parameter)| {
            // Deprecated names are listed as required, too. sfha itself sets the action.
            parameter.required
                && parameter.default.is_none()
                && !parameter.deprecated
                && name.as_str() != "action"
        });
        for (name, parameter) in required {
            let same = |other: &&str| {
                let known = self.parameters.get(*other);
                *other == name
                    || parameter.obsoletes.as_deref() == Some(*other)
                    || known.is_some_and(|known| !known.option.is_empty() && known.option == parameter.option)
            };
            if !given.keys().any(same) {
                return Err((name.clone(), "missing"));
            }
        }
        Ok(())
    }
}

impl Parameter {
    fn takes(&self, value: &str) -> bool {
        let is_option = self.options.iter().any(|option| option == value);
        match self.kind.as_str() {
            "integer" | "second" => value.parse::<i64>().is_ok(),
            "boolean" => {
                is_option
                    || ["0", "1", "true", "false", "yes", "no", "on", "off"]
                        .contains(&value.to_ascii_lowercase().as_str())
            }
            "select" => is_option,
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"<?xml version="1.0" ?>
<resource-agent name="fence_x" shortdesc="X">
<longdesc>Anything &amp; more.</longdesc>
<parameters>
<parameter name="action" unique="0" required="1"><getopt mixed="-o"/><content type="string"/></parameter>
<parameter name="ip" required="1" obsoletes="ipaddr"><getopt mixed="-a"/><content type="string"/></parameter>
<parameter name="ipaddr" required="1" deprecated="1"><getopt mixed="-a"/><content type="string"/></parameter>
<parameter name="ipport" required="0"><content type="integer" default="623"/></parameter>
<parameter name="ssl" required="1"><content type="boolean" default="1"/></parameter>
<parameter name="force"><longdesc>"true": all; "safe": with care</longdesc><content type="boolean"/></parameter>
<parameter name="power_timeout"><content type="second" default="150"/></parameter>
<parameter name="shell_timeout"><content type="second" default="3"/></parameter>
<parameter name="auth"><content type="select"><option value="md5"/><option value="none"/></content></parameter>
</parameters>
<actions><action name="off"/><action name="status"/></actions></resource-agent>"#;

    fn check(given: &[(&str, &str)]) -> Result<(), (String, &'static str)> {
        let given = given.iter().map(|(name, value)| (*name, Some(*value))).collect();
        Metadata::parse(TEXT).unwrap().check(&given)
    }

    #[test]
    fn parameters_are_checked_against_the_metadata() {
        let wrong = |name: &str, reason| Err((name.to_owned(), reason));
        assert_eq!(check(&[("ip", "10.0.0.9")]), Ok(()));
        assert_eq!(check(&[("ipaddr", "10.0.0.9")]), Ok(()), "the old name does as well");
        assert_eq!(check(&[]), wrong("ip", "missing"));
        assert_eq!(check(&[("ip", "x"), ("ipprt", "1")]), wrong("ipprt", "unknown"));
        assert_eq!(check(&[("ip", "x"), ("ipport", "6x23")]), wrong("ipport", "value"));
        assert_eq!(check(&[("ip", "x"), ("ssl", "perhaps")]), wrong("ssl", "value"));
        assert_eq!(check(&[("ip", "x"), ("force", "safe")]), Ok(()), "its description names it");
        assert_eq!(check(&[("ip", "x"), ("force", "care")]), wrong("force", "value"));
        assert_eq!(check(&[("ip", "x"), ("auth", "md4")]), wrong("auth", "value"));
        assert_eq!(check(&[("ip", "x"), ("auth", "md5"), ("ssl", "1"), ("ipport", "1")]), Ok(()));
    }

    #[test]
    fn the_time_of_a_call_follows_from_the_metadata_and_the_parameters() {
        let metadata = Metadata::parse(TEXT).unwrap();
        let time = |given: &[(&str, &str)]| {
            let given = given.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
            metadata.call_time(&given).as_secs()
        };
        let usual = time(&[]);
        assert!(usual > 150, "{usual}");
        assert_eq!(time(&[("power_timeout", "160")]), usual + 10);
        assert_eq!(time(&[("login_timeout", "5")]), usual + 5);
        assert_eq!(time(&[("power_wait", "soon")]), usual);
    }

    #[test]
    fn an_agent_without_the_action_status_cannot_be_asked() {
        assert!(Metadata::parse(TEXT).unwrap().has_status());
        let without = TEXT.replace("<action name=\"status\"/>", "<action name=\"monitor\"/>");
        assert!(!Metadata::parse(&without).unwrap().has_status());
    }

    #[test]
    fn text_that_is_not_metadata_is_refused() {
        for text in ["", "Traceback (most recent call last):", "<a><b></a>", "<resource-agent/>"] {
            assert_eq!(Metadata::parse(text), None, "{text}");
        }
    }
}
