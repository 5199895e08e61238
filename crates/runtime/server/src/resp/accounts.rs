//! Connects a store to the user accounts of its node. The node checks the passwords of Redis
//! clients and carries out their changes to users. It also sends the current users and permissions
//! to the store.

use super::Mailbox;
use crate::{
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn_in, waker},
};
use host::{Arrival, Host, Sending, StoreMail, TransportId};
use std::{net::SocketAddr, sync::Arc, time::Duration};
use store::{AccountReply, AccountRequest};
use tokio::{
    sync::{mpsc::UnboundedReceiver, watch},
    task::JoinSet,
};

/// Time for the node to answer one request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Gives a store access to the accounts of its node.
#[derive(Clone)]
pub(crate) struct Accounts {
    host: Arc<Host>,
    clock: Clock,
    /// Address of the store.
    address: SocketAddr,
    mailbox: Mailbox,
}

pub(crate) fn accounts(
    host: Arc<Host>,
    clock: Clock,
    address: SocketAddr,
    mailbox: Mailbox,
) -> Accounts {
    Accounts { host, clock, address, mailbox }
}

impl Accounts {
    /// Answers requests until the server stops.
    pub(crate) async fn run(
        self,
        mut requests: UnboundedReceiver<AccountRequest>,
        mut phase: watch::Receiver<Phase>,
    ) {
        let mut tasks = JoinSet::new();
        spawn_in(&mut tasks, self.clone().watch_access());
        loop {
            tokio::select! {
                biased;
                () = Phase::Stopped.reached(&mut phase) => return,
                Some(_) = tasks.join_next() => {}
                Some(request) = requests.recv() => drop(spawn_in(&mut tasks, self.clone().pass(request))),
            }
        }
    }

    async fn watch_access(self) {
        let mut mail = self.open(self.address);
        mail.deliver(Arrival::WatchAccess);
        while let Some(sending) = mail.next().await {
            if let Sending::Store(access) = sending {
                self.forward(access);
            }
        }
    }

    /// Passes a request to the node, and its reply to the store. Each request opens its own
    /// in-process connection with the address of the Redis client, because the node counts failed
    /// logins by address.
    async fn pass(self, request: AccountRequest) {
        let client = request.client;
        let mut mail = self.open(request.address.parse().unwrap_or(self.address));
        mail.deliver(Arrival::CacheAccount(request));
        let failed =
            |reason: &str| StoreMail::Account(client, AccountReply::Failed(reason.to_owned()));
        let reply = match tokio::time::timeout(REQUEST_TIMEOUT, mail.next()).await {
            Ok(Some(Sending::Store(reply))) => reply,
            Ok(_) => failed("the node is stopping, so the outcome is unknown"),
            Err(_) => failed("the node did not answer in time, so the outcome is unknown"),
        };
        self.forward(reply);
    }

    fn forward(&self, mail: StoreMail) {
        self.mailbox.input(mail.into());
    }

    fn open(&self, remote: SocketAddr) -> NodeConnection {
        let (host, clock) = (self.host.clone(), self.clock);
        let id = host.connections.open_for_store(clock.now(), remote, self.address);
        let (changed, waker) = waker::notify_one();
        host.connections.listen(id, waker);
        NodeConnection { host, clock, id, changed }
    }
}

/// A connection to the node within this process. Dropping it closes the connection.
struct NodeConnection {
    host: Arc<Host>,
    clock: Clock,
    id: TransportId,
    changed: Arc<tokio::sync::Notify>,
}

impl NodeConnection {
    fn deliver(&self, arrival: Arrival) {
        self.host.deliver(self.clock.now(), self.id, arrival);
    }

    /// Next message of the node. `None` if the node has closed the connection.
    async fn next(&mut self) -> Option<Sending> {
        loop {
            match self.host.connections.take_sending(self.id) {
                Some(Sending::Close | Sending::Abort) => return None,
                Some(sending) => return Some(sending),
                None => self.changed.notified().await,
            }
        }
    }
}

impl Drop for NodeConnection {
    fn drop(&mut self) {
        self.host.close(self.clock.now(), self.id, "request of a cache client ended");
    }
}
