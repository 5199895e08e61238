//! Carries out the outputs of a store.

use super::{
    super::disk::DiskThread, Loop, TurnResult, refuse_files, refuse_unsupported_files, stop::Outlet,
};
use crate::resp::{CacheState, notices};
use keyspace::ClientId;
use std::{io, ops::ControlFlow, thread};
use store::{DiskWorker, Encoding, Input, Notice, Output};

impl Loop {
    /// Ends the turn. Does nothing but end the thread if the store was left behind.
    pub(super) fn carry_out(&mut self) -> TurnResult {
        let shared = self.shared.clone();
        let mut outlet = shared.outlet();
        let Some(outlet) = &mut *outlet else { return ControlFlow::Break(Ok(())) };
        // Commands have run, and this thread runs none until the next turn. So one reading serves
        // all polls.
        let now = self.context.clock.instant();
        let mut primary = Ok(());
        while let Some(output) = self.store.poll(now) {
            match output {
                Output::Send(client, reply) => {
                    let Some(connection) = self.connections.get_mut(&client) else { continue };
                    let had_unsent = connection.has_unsent();
                    if !connection.send(reply) {
                        self.close(client);
                    } else if !had_unsent && connection.has_unsent() {
                        self.step(Input::Sent { client, is_all: false });
                    }
                }
                Output::Close(client) => {
                    let Some(connection) = self.connections.get_mut(&client) else { continue };
                    connection.closing = true;
                    self.send_rest(client);
                }
                Output::Abort(client) => self.close(client),
                Output::Primary(request) => {
                    self.primary.follow(request, &self.mailbox.waker, &self.context);
                    // An earlier error belongs to the connection that has just been closed.
                    primary = Ok(());
                }
                Output::ToPrimary(bytes) => {
                    primary = primary.and_then(|()| self.primary.send(&bytes))
                }
                // These fail only when the server stops, or when the operator has given up.
                Output::Account(request) => drop(self.requests.accounts.send(request)),
                Output::Migrate(request) => drop(self.requests.migrations.send(request)),
                Output::Audit(it) => {
                    self.context.host.auditor.record_store(self.context.clock.now(), it)
                }
                Output::Anonymous(it) => self.record_anonymous(it),
                Output::Rejected(limit) => self.context.host.counters.reject(limit),
                Output::Node(mail) => {
                    if let Some(node) = &self.context.node {
                        node.send(mail);
                    }
                }
                Output::Reply(id, reply) => {
                    if let Some(operator) = self.operators.remove(&id) {
                        drop(operator.send(reply));
                    }
                }
                Output::StartDisk(worker) => self.start_disk(*worker, outlet)?,
                Output::Disk(job) => {
                    outlet.disk.as_ref().expect("the worker has started").push(job)
                }
                Output::Encode(encoding) => self.encode(encoding),
                Output::Notice(notice) => self.report(notice),
                Output::Restart => return self.reload_files(outlet),
                Output::Failed(error) => {
                    if error.is_unsupported() {
                        refuse_unsupported_files(&self.context, &error);
                    } else {
                        refuse_files(&self.context, &error);
                    }
                    return ControlFlow::Break(Ok(()));
                }
            }
        }
        if let Err(error) = primary {
            self.primary.fail(error);
        }
        ControlFlow::Continue(())
    }

    fn record_anonymous(&self, used: store::AnonymousUse) {
        self.context.host.denials.record_cache_use(self.context.clock.now(), used);
    }

    fn report(&mut self, notice: Notice) {
        if matches!(notice, Notice::Loaded { .. }) {
            self.context.state.send_modify(|state| {
                // The port may have been closed meanwhile.
                if *state == CacheState::Loading {
                    *state = CacheState::Running;
                }
            });
        }
        notices::write(notice, &self.context.host.views.names());
    }

    fn reload_files(&mut self, outlet: &mut Outlet) -> TurnResult {
        tracing::warn!("store reloads its files, because its full sync has not completed");
        outlet.disk = None;
        self.start_over();
        ControlFlow::Continue(())
    }

    fn start_disk(
        &mut self,
        worker: DiskWorker,
        outlet: &mut Outlet,
    ) -> ControlFlow<io::Result<()>> {
        let node = (self.context.host.clone(), self.context.clock);
        match DiskThread::start(worker, node, self.mailbox.waker.clone()) {
            Ok((disk, reports)) => (outlet.disk, self.disk_reports) = (Some(disk), Some(reports)),
            Err(error) => {
                refuse_files(&self.context, &format_args!("cannot start a thread: {error}"));
                return ControlFlow::Break(Ok(()));
            }
        }
        ControlFlow::Continue(())
    }

    fn encode(&mut self, encoding: Box<Encoding>) {
        let (client, mailbox) = (encoding.client(), self.mailbox.clone());
        let run =
            move || encoding.run().into_iter().for_each(|it| mailbox.input(Input::Encoded(it)));
        if let Err(error) = thread::Builder::new().name("store-sync".to_owned()).spawn(run) {
            tracing::warn!(%error, "keys not sent to a replica: it tries again");
            self.close(client);
        }
    }

    /// Continues to send unsent output.
    pub(super) fn send_rest(&mut self, client: ClientId) {
        let Some(connection) = self.connections.get_mut(&client) else { return };
        let had_unsent = connection.has_unsent();
        if !connection.flush() {
            self.close(client);
        } else if had_unsent {
            let is_all = !connection.has_unsent();
            self.step(Input::Sent { client, is_all });
        }
    }
}
