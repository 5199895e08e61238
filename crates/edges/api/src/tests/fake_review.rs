//! A config plane with one change request, which `writer` has submitted for the config `app`.

use base::Revision;
use config::{
    Author, ChangeRequest, Decision, Outcome, Person, Reply, RequestState, RequestedChange,
    ReviewRequest, StampedContent,
};
use edge::ReviewAuthority;

pub(super) fn answer(access: &access::View, request: ReviewRequest) -> edge::Reply {
    let mut stored = stored();
    let ReviewRequest::Decide { verdict, comment, author, .. } = request else {
        return edge::Reply::Config(Reply::ChangeRequests(vec![stored.into()]));
    };
    if let Err(why) = stored.admit(verdict, &author.user, &ReviewAuthority(access)) {
        return edge::Reply::Config(Reply::Outcome(why.into()));
    }
    let decision = Decision { user: author.user, comment, at_ms: 0 };
    stored.state = RequestState::Decided { verdict, decision, revision: Revision(9) };
    edge::Reply::Config(Reply::Outcome(Outcome::ChangeRequest(stored.into())))
}

fn stored() -> ChangeRequest {
    let version = |text: &str| StampedContent {
        content: text.into(),
        md5: config::md5_hex(text).into(),
        details: Box::default(),
    };
    ChangeRequest {
        id: 1,
        changes: vec![RequestedChange {
            key: super::fake::key(),
            base: Some(Revision(7)),
            is_removal: false,
        }],
        rollout: Some(super::fake::rollout().plan),
        note: "more".into(),
        author: Author { user: "writer".into(), ..Author::default() },
        person: Person { name: "writer".into(), id: "writer".into() },
        created: Revision(8),
        created_ms: 0,
        state: RequestState::Pending,
        before: [Some(version("a: 1"))].into(),
        after: [Some(version("a: 2"))].into(),
    }
}
