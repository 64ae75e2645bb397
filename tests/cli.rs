//! The command line and the shell, against real servers.

mod awkward_text;
mod bench;
mod commands;
mod deposed_leader;
mod dev;
mod doctor;
mod exit_codes;
mod exports;
mod jobs;
mod mistakes;
mod queues;
mod recipes;
mod streams;
mod supervision;
mod terminal;
mod tools;
mod undo;
mod watch;
