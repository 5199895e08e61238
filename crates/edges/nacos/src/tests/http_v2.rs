//! HTTP v2: the operations of v1, with responses in an envelope and with error codes, as recorded
//! from official Nacos.

use super::*;

/// The instance list of v2 is the list of v1 inside an envelope, so both use the same cached bytes.
#[test]
fn v2_instance_list_is_v1_list_in_envelope() {
    let mut test = TestSession::new(Login::Open);
    let script = "
        service f2@3 10.2.1.1:8080 10.2.1.2:8080!
        http GET /nacos/v1/ns/instance/list?serviceName=f2
        http GET /nacos/v2/ns/instance/list?serviceName=f2";
    let transcript = run_script(&mut test, script);
    let lists: Vec<&str> =
        transcript.lines().map(|line| line.split_once(" | ").unwrap().1).collect();
    assert_eq!(lists[1], format!(r#"{{"code":0,"message":"success","data":{}}}"#, lists[0]));
}

/// If a request to create a namespace has no id, the server generates the id. Users who may not
/// create namespaces are refused before an id is generated.
#[test]
fn namespace_without_id_gets_generated_id() {
    check(
        &run(r#"
        http POST /nacos/v1/console/namespaces | namespaceName=n1&namespaceDesc=d
        answer q1 new-id 0-1-2
        answer q2 changed
        http POST /nacos/v2/console/namespace | namespaceName=n1
        answer q3 new-id 3-4
        answer q4 no-leader
        http GET /nacos/v1/console/namespaces?checkNamespaceIdExist=true&customNamespaceId=x
        http POST /nacos/v1/console/namespaces | customNamespaceId=x
        "#),
        r#"
        ask q1 NewId
        ask q2 Access(Change(CreateNamespace { id: "0-1-2", namespace: Namespace { name: "n1", description: "d" } }))
        http 1 200 application/json | true
        ask q3 NewId
        ask q4 Access(Change(CreateNamespace { id: "3-4", namespace: Namespace { name: "n1", description: "" } }))
        http 2 503 application/json | {"code":30000,"message":"server error","data":"no leader is known: nothing was written; try again, or another node"}
        http 3 200 application/json linearizable@7 | false
        http 4 400 text/plain;charset=UTF-8 | Param 'namespaceName' is required.
        "#,
    );
    let refused = run_with_login("http POST /nacos/v1/console/namespaces | namespaceName=n1");
    assert!(refused.starts_with("http 1 403"), "{refused}");
}
