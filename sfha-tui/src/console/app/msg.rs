//! The messages that the dashboard handles, and the effects that it asks for.

use std::net::IpAddr;

use jiff::Timestamp;
use sfha_config::stonith::settings::FencingSettings;
use sfha_proto::message::LogLine;
use tui_input::InputRequest;
use tui_logger::TuiWidgetEvent;

use super::{Item, Kind, View};
use crate::client::link::{LinkEvent, Request};
use crate::jobs::Job;
use crate::model::host::Need;
use crate::model::peer_config::Keys;
use crate::text::problem::Problem;
use crate::text::words::Sentence;

/// An action of the service manager on the daemon's unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnitAction {
    Start,
    /// Start it at boot from now on.
    Enable,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Msg {
    /// The time, about every second.
    Tick(Timestamp),
    /// Something came from the daemon.
    Received(LinkEvent, Timestamp),
    /// The service manager answered.
    UnitAnswer(UnitAction, Result<(), Problem>),
    /// From the job with that tag.
    JobProgress(u64, Sentence),
    JobEnded(u64, Result<Vec<Sentence>, Problem>),
    /// The fencing settings in this node's `config.yml`.
    Fencing(Box<FencingSettings>),
    /// This machine lacks what a new resource needs, and the sentence for it.
    Unmet(Need, String),
    /// Keys for a new peer, and an address of this machine.
    Keys(Keys, Option<IpAddr>),
    Quit,
    Suspend,
    /// Draw the whole screen again.
    Redraw,
    /// Use the next palette.
    Theme,
    Show(View),
    NextView,
    PreviousView,
    /// Move the selection by lines.
    Move(i32),
    /// Move the selection by pages.
    Page(i32),
    First,
    Last,
    /// Select an item; if it is selected already, open its details.
    Select(Item),
    /// Open the details of the selection.
    Open,
    /// Sort by the next column.
    Sort,
    /// Reverse the order.
    Reverse,
    Search,
    /// Switch the pane of a view, or between the text and the QR code of a peer's configuration.
    Pane,
    /// A key for the widgets of the log.
    Log(TuiWidgetEvent),
    /// Open the log of the selected service.
    ServiceLog,
    /// Show the service's log on the next node.
    LogNode,
    /// Move long lines by that many steps.
    Sideways(isize),
    /// Show only events of the topic that many places further on.
    Topic(i32),
    /// Show only events of the next severity.
    Severity,
    /// Show all problems.
    Concerns,
    /// Show the menu of operations.
    Menu,
    /// Select that line of the menu.
    Point(usize),
    /// Select the next group of the menu, or the previous one.
    Group(i32),
    /// Begin the order in that line of the menu.
    Pick(usize),
    /// Close what is on top, or go back.
    Close,
    /// Close the wizard.
    Leave,
    /// Begin an operation for the selection.
    Begin(Kind),
    /// A key for the text that is being edited.
    Edit(InputRequest),
    /// Move the focus by that many fields.
    Focus(i32),
    /// Go on to the next field or stage, or end the search.
    Next,
    /// Accept the rest of the form as it is.
    Submit,
    /// Copy the token or the peer's configuration again.
    Copy,
    /// Begin the order that reverses the last one.
    Undo,
    /// Select the next row that a search has found, or the previous one; after the last comes the first.
    Match(i32),
}

/// What the console has to do.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    Quit,
    Suspend,
    /// Draw the whole screen again.
    Redraw,
    /// Send a request to the daemon.
    Send(Request),
    /// Start a job, which reports with that tag.
    Run(u64, Job),
    /// Ask the service manager.
    Unit(UnitAction),
    /// Read the fencing settings in `config.yml`.
    ReadFencing,
    /// Look whether this machine has what a new resource needs.
    Check(Need),
    /// Make keys for a new peer.
    MakeKeys,
    /// Give a line to tui-logger.
    Record(LogLine),
    /// Copy a text to the terminal's clipboard.
    Copy(String),
}
