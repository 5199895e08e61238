//! The way back to a build without reviews.

use super::{ADMIN, Team};

#[test]
fn only_a_protection_raises_the_protocol_version() {
    let mut team = Team::unprotected();
    team.fails("ann", "PUT /v1/configs/app?bypass=why new", "only administrators");
    team.fails("ann", "PUT /v1/configs/app?request=why new", "is not protected");
    team.fails("ann", "POST /v1/change-requests/1/approve", "not-found");
    team.fails(ADMIN, "PUT /v1/namespaces/dev/protection", "not-found");
    team.ok(ADMIN, "PUT /v1/namespaces/dev");
    assert_eq!(team.ok(ADMIN, "DELETE /v1/namespaces/dev/protection?reason=why")["changed"], false);
    assert_eq!(team.ok(ADMIN, "DELETE /v1/namespaces/dev?reason=why")["changed"], true);
    team.ok(ADMIN, "PUT /v1/configs/app?bypass=outage new");
    assert_eq!(team.content("app"), "new");
    assert!(team.audited("config.bypass").contains("outage"));
    assert!(team.server.protocol() < 4);

    team.ok(ADMIN, "PUT /v1/namespaces/public/protection");
    assert_eq!(team.server.protocol(), 4);
}
