//! The session on the node that serves a store's requests about users.

use super::{
    AccountOperation, AccountReply, AccountRequest, TOO_MANY_FAILURES,
    user_change::{Step, UserChange, UserUpdate},
};
use base::{Instant, Now, RequestId};
use edge::{PasswordCheck, PasswordStep, Request, SessionEvent, Unavailable, Views};
use keyspace::ClientId;
use std::{collections::VecDeque, sync::Arc};

/// Input of an [`AccountSession`].
#[derive(Clone, Debug)]
pub enum AccountInput {
    /// A session event from the node. All client protocols share these events.
    Event(SessionEvent),
    /// Carry out a request of the store. Each session receives only one request.
    Request(AccountRequest),
    /// Report users and permissions now and after each change.
    Watch,
}

impl From<SessionEvent> for AccountInput {
    fn from(event: SessionEvent) -> Self {
        Self::Event(event)
    }
}

/// Output of an [`AccountSession`].
#[derive(Debug)]
pub enum AccountOutput {
    /// A request for the node or the host.
    Request {
        /// Id that the reply to this request will carry.
        id: RequestId,
        /// The request.
        request: Box<Request>,
        /// See [`AccountRequest::authorization`].
        authorization: Option<access::Authorization>,
        /// Result of `edge::Request::audit_event`.
        audit: Option<Box<audit::Event>>,
    },
    /// The waiting client, and the reply to its request.
    Reply(ClientId, AccountReply),
    /// Subscribes this session to `SessionEvent::AccessChanged`. The event is sent once
    /// immediately, and then after each change of users or permissions.
    WatchAccess,
    /// Users and permissions.
    Access(Arc<access::View>),
}

/// Session that a store opens on its node, either for one [`AccountRequest`] or to watch users and
/// permissions.
#[derive(Debug)]
pub struct AccountSession {
    password_chars_min: usize,
    running: Option<(ClientId, Operation)>,
    authorization: Option<access::Authorization>,
    /// IP address of the client.
    address: String,
    last_request: u64,
    outputs: VecDeque<AccountOutput>,
}

#[derive(Debug)]
enum Operation {
    Login(PasswordCheck),
    Change(UserChange),
}

impl AccountSession {
    /// Creates a session. New passwords must have at least `password_chars_min` characters.
    #[must_use]
    pub fn new(password_chars_min: usize) -> Self {
        Self {
            password_chars_min,
            running: None,
            authorization: None,
            address: String::new(),
            last_request: 0,
            outputs: VecDeque::new(),
        }
    }

    /// Returns the operation and its first step, or the reply that refuses the request.
    fn begin(
        &self,
        views: &impl Views,
        request: AccountRequest,
    ) -> Result<(Operation, Step), AccountReply> {
        let (change, step) = match request.operation {
            AccountOperation::Login { user, password } => {
                let check =
                    PasswordCheck::new(views, self.address.as_str().into(), &user, &password.0);
                let check = check.ok_or(AccountReply::Wrong)?;
                let step = login_step(views, check.begin());
                return Ok((Operation::Login(check), step));
            }
            AccountOperation::SetUser { name, rules, password } => {
                if let Some(password) = &password {
                    access::check_new_password(&password.0, self.password_chars_min)
                        .map_err(AccountReply::Failed)?;
                }
                UserChange::begin(vec![name], Some(UserUpdate { rules, password }))
            }
            AccountOperation::RemoveUsers(names) => UserChange::begin(names, None),
        };
        Ok((Operation::Change(change), step))
    }

    fn carry_out(&mut self, client: ClientId, step: Step) {
        self.outputs.push_back(match step {
            Step::Send(request) => {
                self.last_request += 1;
                let authorization = self.authorization.clone();
                let actor = authorization.as_ref().map_or("", |it| &*it.user);
                let audit = request.audit_event(actor, &self.address, &edge::Right::Everyone);
                let id = RequestId(self.last_request);
                AccountOutput::Request { id, request, authorization, audit }
            }
            Step::Finish(reply) => AccountOutput::Reply(client, reply),
        });
    }
}

fn login_step(views: &impl Views, step: PasswordStep) -> Step {
    Step::Finish(match step {
        PasswordStep::Ask(request) => return Step::send(request),
        PasswordStep::Right(user) => {
            AccountReply::Right { user, revision: views.access().revision }
        }
        PasswordStep::Wrong => AccountReply::Wrong,
        PasswordStep::TooManyFailures { retry_after } => AccountReply::Failed(format!(
            "{TOO_MANY_FAILURES}, try again in {} s",
            retry_after.as_secs() + 1
        )),
        PasswordStep::Failed(edge::Reply::Unavailable(Unavailable::Starting)) => {
            AccountReply::Starting
        }
        PasswordStep::Failed(_) => AccountReply::Failed("the node is busy, try again".to_owned()),
    })
}

impl edge::Session for AccountSession {
    type Input = AccountInput;
    type Output = AccountOutput;

    fn step(&mut self, _: Now, views: &impl Views, input: AccountInput) {
        match input {
            AccountInput::Request(request) => {
                let client = request.client;
                self.address = crate::auditing::ip_of(&request.address);
                self.authorization.clone_from(&request.authorization);
                match self.begin(views, request) {
                    Ok((operation, step)) => {
                        self.running = Some((client, operation));
                        self.carry_out(client, step);
                    }
                    Err(reply) => self.carry_out(client, Step::Finish(reply)),
                }
            }
            AccountInput::Watch => self.outputs.push_back(AccountOutput::WatchAccess),
            AccountInput::Event(SessionEvent::AccessChanged) => {
                self.outputs.push_back(AccountOutput::Access(views.access()))
            }
            AccountInput::Event(SessionEvent::Reply { reply, .. }) => {
                let Some((client, operation)) = &mut self.running else { return };
                let (client, step) = match operation {
                    Operation::Login(check) => {
                        (*client, login_step(views, check.resume(views, reply)))
                    }
                    Operation::Change(change) => (*client, change.resume(&views.access(), reply)),
                };
                self.carry_out(client, step);
            }
            AccountInput::Event(_) => {}
        }
    }

    fn poll(&mut self) -> Option<AccountOutput> {
        self.outputs.pop_front()
    }

    fn deadline(&self) -> Option<Instant> {
        None
    }
}
