//! What a visitor can do, by subject. Each subject is an enum of its own, and the model handles it
//! in one match without a wildcard: a variant that is not handled does not compile.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::sim::{ClientId, FlightId, Property};

use super::Until;
use crate::export_format::Format;
use crate::i18n::Lang;
use crate::view_state::{Selection, Tab};

/// One action by the visitor.
#[derive(Clone, PartialEq, Debug)]
pub enum Action {
    Ui(Ui),
    Lanes(Lanes),
    Panel(Panel),
    Travel(Travel),
    Timeline(Timeline),
    Intervene(Intervene),
    Client(Client),
    Learn(Learn),
    Game(Game),
    Export(Format),
}

macro_rules! subjects {
    ($($subject:ident)*) => {
        $(impl From<$subject> for Action {
            fn from(action: $subject) -> Self {
                Self::$subject(action)
            }
        })*
    };
}

subjects! { Ui Lanes Panel Travel Timeline Intervene Client Learn Game }

/// The page around the cluster: tabs, dialogs, the selection.
#[derive(Clone, PartialEq, Debug)]
pub enum Ui {
    Tab(Tab),
    /// Shows all panels, or only stage, story, log and time.
    ToggleMore,
    /// Shows the simulation: its raft, or its tree and clients.
    Simulate {
        tree: bool,
    },
    /// Opens the menu of a node, or closes it.
    Menu(Option<NodeId>),
    ClientMenu(ClientId),
    /// Lists all guarantees, or only the broken ones.
    TogglePromises,
    Select(Option<Selection>),
    /// Adds a node to the selected ones, or takes it away.
    SelectAlso(NodeId),
    SelectNodes(Vec<NodeId>),
    /// Moves a node by these fractions of the stage's size.
    Move(NodeId, (f64, f64)),
    /// Selects the next or the previous in-flight message, in order of arrival.
    SelectMessage {
        forward: bool,
    },
    /// Labels every entry of the logs, or only writes and conflicts.
    ToggleEntries,
    Language(Lang),
    Help(bool),
    /// Opens or closes the menu of export formats.
    ExportMenu(bool),
    /// Turns shortcuts of a single character on or off.
    ToggleShortcuts,
    /// Toggles the scissors tool, which cuts the links that a stroke crosses.
    ToggleScissors,
    ToggleHeartbeats,
    /// Shows or hides the small steps of the story.
    ToggleDetails,
    Explain(Property),
    CloseNotice,
    /// Sets the note that goes with the next link, or closes the one that came with this one.
    Note(Option<String>),
    /// Draws the page after the model was changed by other means than an action.
    Refresh,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Lanes {
    Toggle,
    Height(u32),
    /// Doubles the visible time span this many times, or halves it if negative.
    Zoom(i32),
    /// Moves the window by so many thousandths of its width.
    Pan(i64),
    /// Shows only causes and effects of the selection, or everything.
    ToggleLens,
    /// Highlights messages that match these words.
    Find(String),
    /// Shows or hides the lane of a node; 0 stands for the clients.
    ToggleLane(u64),
}

/// What the panels on the right show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Panel {
    /// Seconds of the call history that are shown.
    Window(u32),
    /// Shows or hides the calls of a client.
    ToggleCaller(ClientId),
    /// Shows or hides a kind of calls.
    ToggleKind(usize),
    /// Shows or hides a value in the table of all nodes.
    ToggleValue(usize),
    /// Shows a value below each node on the stage, counted from 1; 0 shows none.
    ValueOnStage(usize),
    /// Shows the Stat of a znode.
    Znode(String),
    /// Shows only paths that contain this text.
    FindPath(String),
    /// Shows the tree from this row on.
    TreeFrom(usize),
    /// Keeps the tree as it is, or lets it follow the run again.
    ToggleHold,
    /// Asks for a confirmation to delete a znode with its children, or withdraws the question.
    AskDelete(Option<String>),
    /// Shows the present tree at this znode, or at the closest parent that is left.
    Reveal(String),
}

/// Moments of the run.
#[derive(Clone, PartialEq, Debug)]
pub enum Travel {
    Play(bool),
    TogglePlay,
    /// Plays slower (-1) or faster (1) than normal (0).
    Pace(i32),
    /// For tests and measurements: fixes the speed at a power of two of real time.
    Speed(i32),
    StepForward,
    StepBack,
    /// Goes to the next or the previous important event.
    Turn {
        forward: bool,
    },
    Start,
    Newest,
    To(Span),
    /// Like `To`, but the next action lets time run again, unless the visitor has paused it.
    Scrub(Span),
    ToEvent(u64),
    /// Goes to a time at which a message was in flight, and selects the message.
    ToFlight(FlightId, Span),
    ToBookmark(usize),
    /// Marks this moment, or removes its mark.
    ToggleBookmark,
    /// Chooses what `RunUntil` waits for.
    Until(Until),
    RunUntil,
    Undo,
    Redo,
}

/// Runs and their branches.
#[derive(Clone, PartialEq, Debug)]
pub enum Timeline {
    /// Starts another run.
    New {
        nodes: u8,
        seed: u64,
    },
    /// Starts a run of a cluster with these settings, as links have them, and carries out a line of
    /// a script once there is a leader.
    Rehearse {
        settings: String,
        script: String,
    },
    Switch(usize),
    Name(usize, String),
    Delete(usize),
    /// Compares the present branch with another one, or stops comparing.
    Compare(Option<usize>),
    /// Shows or hides the cluster as it would be without the last intervention.
    Ghost(bool),
}

/// What is done to the cluster. Actions without a node ID apply to the selected node.
#[derive(Clone, PartialEq, Debug)]
pub enum Intervene {
    Kill,
    Restart,
    KillOrRestart,
    PauseOrResume,
    IsolateOrRejoin,
    Campaign,
    FreezeOrThawDisk,
    TakeSnapshot,
    /// The node loses its disk.
    Wipe,
    /// Makes all nodes voters, each with its current replica ID.
    AddAgain,
    /// The leader transfers its leadership to the node.
    TransferLeadership,
    CutOrHeal(NodeId, NodeId),
    Cut(Vec<(NodeId, NodeId)>),
    HealAll,
    /// Separates a minority, with the leader in it, from the other nodes.
    Split,
    /// Like `Split`, but a client writes on each side, and time stops when there are two leaders.
    SplitNetwork,
    KillLeader,
    /// Heals all links. If none is broken, restarts and wakes all nodes.
    Recover,
    IsolateLeader,
    /// Sets the chance of loss on all links, per mille.
    Loss(u32),
    /// Sets the longest delay on all links, in ms.
    Delay(u32),
    /// Sets the operations per second of the workload.
    Load(u32),
    DropMessage,
    DelayMessage,
    DuplicateMessage,
    DeliverMessage,
    /// Script lines, separated by semicolons.
    Script(String),
}

#[derive(Clone, PartialEq, Debug)]
pub enum Client {
    /// Writes this value, or else the next word: through the leader, or on each side of a
    /// partition.
    Write(Option<String>),
    /// Starts or stops the demo clients of real nodes.
    Count(bool),
    Command(String),
    /// Shows the tree of a node and sends commands to it.
    At(NodeId),
    Select(ClientId),
    /// Chooses whether the next client repeats a call whose reply was lost.
    ToggleRepeat,
    Disconnect(ClientId),
    Kill(ClientId),
    PauseOrResume(ClientId),
    /// Cuts the client's own link, or repairs it.
    CutOrHeal(ClientId),
    /// Starts a killed client again, with a new session.
    Restart(ClientId),
}

#[derive(Clone, PartialEq, Debug)]
pub enum Learn {
    /// Lists the lessons, with those about planted bugs first or last. The current lesson ends; its
    /// run stays.
    List {
        rules: bool,
    },
    /// Starts a lesson at its first step.
    Begin(String),
    Step(usize),
    /// Goes to the next screen, or to the one before.
    Next,
    Back,
    /// Starts the latest task again.
    Again,
    /// Returns to the screen at which the visitor left the lesson's path.
    Return,
    /// Notes which node the visitor expects to lead.
    Guess(NodeId),
    /// Carries out the present task for the visitor.
    Show,
    /// Ends the lesson, and goes to where its exercise can be done.
    Leave,
    /// Goes to one of the sandbox's two stages, and to the run that the visitor has left there.
    Sandbox {
        tree: bool,
    },
    /// Goes back to the cluster that every visit begins with.
    StartOver,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Game {
    Scene(String),
    Challenge(String),
    /// Takes the choice with this id.
    Press(String),
    /// Offers the targets of this button.
    Pick(&'static str),
    ToggleHint,
}
