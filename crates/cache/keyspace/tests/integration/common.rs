//! Runs commands on a store without a connection.

use keyspace::{Caller, ClientId, Keyspace, OwnedArguments, Rights, command};

/// Runs a command as an administrator, and returns its reply.
pub fn run<'a>(keyspace: &mut Keyspace, args: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let args: OwnedArguments = args.into_iter().collect();
    let args = args.borrow();
    let command = command::find_for(args).expect("a known command");
    let at = keyspace.locate_first(command, args);
    let mut output = Vec::new();
    keyspace.run(command, args, at, &Caller::new(ClientId(1), Rights::all()), &mut output);
    output
}
