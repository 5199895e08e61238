//! Who may see, approve, reject and withdraw a change request.

use super::{ADMIN, Team, http};
use access::{ExternalUser, Provider};
use edge::{IdentityReply, Login};
use serde_json::json;

const SUBMIT: &str = r#"POST /v1/configs?request=why [{"data_id":"app","content":"new"},{"data_id":"db","content":"new"}]"#;
const APPROVE: &str = "POST /v1/change-requests/1/approve";

impl Team {
    fn add_token(&mut self, creator: &str, name: &'static str) {
        let token = self.ok(
            creator,
            &format!("POST /v1/tokens {}", json!({"name": name, "role": "ROLE_ADMIN"})),
        );
        self.remember(name, &token);
    }

    fn sign_on(&mut self, name: &'static str, subject: &str) {
        let roles = ["ROLE_ADMIN".into()].into();
        let user = ExternalUser {
            name: name.into(),
            provider: Provider::Oidc,
            subject: subject.into(),
            roles,
        };
        let call = http(r#"POST /v1/login/oidc/code {"secret":"s","state":"s","code":"c"}"#);
        let login =
            self.server.call_with_provider(Login::Required, call, &Ok(IdentityReply::User(user)));
        self.remember(name, &serde_json::from_str(&login.expect("a token")).expect("JSON"));
    }
}

#[test]
fn reviewer_is_another_person_with_all_permissions() {
    let mut team = Team::new();
    team.add_user("writer", &["*", "approve/public:*:config/app"]);
    team.add_user("blind", &["public:*:config/app", "approve/*"]);
    team.ok("ann", SUBMIT);
    for request in [APPROVE, "POST /v1/change-requests/1/reject"] {
        team.fails("ann", request, "their own request");
        team.fails("writer", request, "a reviewer needs");
        team.fails("blind", request, "not-found");
    }
    team.fails("blind", "GET /v1/change-requests/1", "not-found");
    assert_eq!(team.ok("blind", "GET /v1/change-requests")["count"], 0);
    assert_eq!(team.ok("writer", "GET /v1/change-requests")["count"], 1);
    team.fails("bob", "POST /v1/change-requests/1/withdraw", "only its author");
    assert_eq!(team.content("app"), "old");
    team.ok("bob", APPROVE);
}

#[test]
fn permissions_of_both_people_are_checked_at_the_approval() {
    let mut team = Team::new();
    team.ok("ann", SUBMIT);
    for (role, resource, error) in [
        ("ann", "public:*:*", "author-forbidden"),
        ("bob", "approve/public:*:*", "a reviewer needs"),
    ] {
        team.permission("DELETE", role, resource);
        team.fails("bob", APPROVE, error);
        team.permission("PUT", role, resource);
    }
    team.ok(ADMIN, "DELETE /v1/users/ann");
    team.fails("bob", APPROVE, "author-forbidden");
    team.ok("bob", "POST /v1/change-requests/1/reject");
}

#[test]
fn token_cannot_approve_and_its_request_is_that_of_its_creator() {
    let mut team = Team::new();
    team.ok(ADMIN, "PUT /v1/roles/ROLE_ADMIN/users/ann");
    team.add_token("ann", "parent");
    team.add_token("parent", "child");
    team.add_token(ADMIN, "other");
    let request = team.ok("child", SUBMIT);
    assert_eq!([&request["author"], &request["token"]], ["ann", "token:child"]);
    team.fails("ann", APPROVE, "their own request");
    team.fails("other", APPROVE, "API tokens cannot");
    team.ok("bob", APPROVE);

    team.ok("child", "DELETE /v1/configs/app?request=why");
    team.ok(ADMIN, "DELETE /v1/users/ann");
    team.fails("bob", "POST /v1/change-requests/2/approve", "author-forbidden");
    team.fails("child", "DELETE /v1/configs/app?request=why", "the creator of this API token");
}

#[test]
fn renamed_author_is_still_the_same_person() {
    let mut team = Team::new();
    team.sign_on("eve", "id-7");
    team.ok("eve", SUBMIT);
    team.sign_on("mallory", "id-7");
    team.sign_on("eve", "id-8");
    team.fails("mallory", APPROVE, "their own request");
    team.fails("bob", APPROVE, "author-forbidden");
}
