//! Members of the cluster as Nacos's clients and consoles see them, and requests to connect to
//! another node.

use super::*;

/// Shortens a transcript by removing `raftMetaData` and `abilities`, which are the same for all
/// members. The test `own_node_response_matches_recording` covers these fields.
fn brief(transcript: &str) -> String {
    let cut = |text: &str, from: &str, to: &str| {
        let mut rest = text.split(from);
        let mut kept = rest.next().unwrap().to_owned();
        for part in rest {
            kept.push('…');
            kept.push_str(part.split_once(to).unwrap().1);
        }
        kept
    };
    let transcript = cut(transcript, "\"raftMetaData\":", "}}},");
    cut(&transcript, "\"abilities\":", "\"supportJraft\":true}},")
}

/// Scripts query the health without a login. The leader is only shown after a login.
#[test]
fn node_health_needs_no_login() {
    for (path, status) in [
        ("v1/core/cluster/health", 200),
        ("v1/core/cluster/simple/nodes", 200),
        ("v2/core/cluster/node/self/health", 200),
        ("v3/admin/core/cluster/node/self/health", 200),
        ("v1/core/cluster/nodes", 403),
        ("v1/core/cluster/self", 403),
        ("v2/core/cluster/node/list", 403),
        ("prometheus", 403),
    ] {
        let mut test = TestSession::new(Login::Required);
        let answer = run_script(&mut test, &format!("http GET /nacos/{path}"));
        assert!(answer.contains(&format!("http 1 {status} ")), "{path}: {answer}");
    }
}

#[test]
fn member_list_is_served_in_every_format() {
    let transcript = run(r#"
        http GET /nacos/v1/core/cluster/nodes
        members alive* suspect down left alive-
        http GET /nacos/v1/core/cluster/nodes
        http GET /nacos/v1/core/cluster/nodes?keyword=10.0.0.2
        http GET /nacos/v1/core/cluster/self
        http GET /nacos/v1/core/cluster/health
        http GET /nacos/v1/core/cluster/simple/nodes
        http GET /nacos/v2/core/cluster/node/self
        http GET /nacos/v2/core/cluster/node/list?state=down
        http GET /nacos/v2/core/cluster/node/list?address=10.0.0.2:8848
        http GET /nacos/v2/core/cluster/node/list?state=well
        http GET /nacos/v2/core/cluster/node/self/health
        http GET /nacos/v1/ns/operator/servers?healthy=true
        state draining
        http GET /nacos/v1/core/cluster/health
        "#);
    check(
        &brief(&transcript),
        r#"
        http 1 200 application/json stale@7 | {"code":200,"message":null,"data":[{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,"readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 2 200 application/json stale@7 | {"code":200,"message":null,"data":[{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true},{"ip":"10.0.0.2","port":8848,"state":"SUSPICIOUS","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.2:8848","failAccessCnt":0,…"grpcReportEnabled":true},{"ip":"10.0.0.3","port":8848,"state":"DOWN","extendInfo":{…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.3:8848","failAccessCnt":0,…"grpcReportEnabled":true},{"ip":"10.0.0.5","port":0,"state":"UP","extendInfo":{…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.5:0","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 3 200 application/json stale@7 | {"code":200,"message":null,"data":[{"ip":"10.0.0.2","port":8848,"state":"SUSPICIOUS","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.2:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 4 200 application/json stale@7 | {"code":200,"message":null,"data":{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true}}
        http 5 200 application/json | {"code":200,"message":null,"data":"UP"}
        http 6 200 application/json | {"code":200,"message":null,"data":["10.0.0.1:8848","10.0.0.2:8848","10.0.0.3:8848","10.0.0.5:0"]}
        http 7 200 application/json stale@7 | {"code":0,"message":"success","data":{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true}}
        http 8 200 application/json stale@7 | {"code":0,"message":"success","data":[{"ip":"10.0.0.3","port":8848,"state":"DOWN","extendInfo":{…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.3:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 9 200 application/json stale@7 | {"code":0,"message":"success","data":[{"ip":"10.0.0.2","port":8848,"state":"SUSPICIOUS","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.2:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 10 400 application/json | {"code":23000,"message":"illegal state","data":"Illegal state: well"}
        http 11 200 application/json | {"code":0,"message":"success","data":"UP"}
        http 12 200 application/json stale@7 | {"servers":[{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true},{"ip":"10.0.0.5","port":0,"state":"UP","extendInfo":{…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.5:0","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 13 200 application/json | {"code":200,"message":null,"data":"DOWN"}
        "#,
    );
}

/// SDKs that use an address server try the listed servers in turn. The list omits members that are
/// down or have no known address.
#[test]
fn server_list_omits_unreachable_members() {
    check(
        &run("
        http GET /nacos/serverlist
        members alive* suspect down left alive-
        http GET /nacos/serverlist
        "),
        r"
        http 1 200 text/plain;charset=UTF-8 | 10.0.0.1:8848\n
        http 2 200 text/plain;charset=UTF-8 | 10.0.0.1:8848\n10.0.0.2:8848\n
        ",
    );
    assert!(run_with_login("http GET /nacos/serverlist").starts_with("http 1 200 "));
}

#[test]
fn v3_member_list_matches_v2() {
    let transcript = run("
        members alive* down
        http GET /nacos/v3/admin/core/cluster/node/self
        http GET /nacos/v3/admin/core/cluster/node/list?state=DOWN
        http GET /nacos/v3/admin/core/cluster/node/self/health
        http GET /nacos/v3/console/core/cluster/nodes?keyword=10.0.0.2
        http GET /nacos/v3/admin/core/cluster/node/list?state=well
        ");
    check(
        &brief(&transcript),
        r#"
        http 1 200 application/json stale@7 | {"code":0,"message":"success","data":{"ip":"10.0.0.1","port":8848,"state":"UP","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.1:8848","failAccessCnt":0,…"grpcReportEnabled":true}}
        http 2 200 application/json stale@7 | {"code":0,"message":"success","data":[{"ip":"10.0.0.2","port":8848,"state":"DOWN","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.2:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 3 200 application/json | {"code":0,"message":"success","data":"UP"}
        http 4 200 application/json stale@7 | {"code":0,"message":"success","data":[{"ip":"10.0.0.2","port":8848,"state":"DOWN","extendInfo":{"lastRefreshTime":1795232693996,…"raftPort":"7848","readyToUpgrade":true,"supportGrayModel":true,"version":"2.5.1"},"address":"10.0.0.2:8848","failAccessCnt":0,…"grpcReportEnabled":true}]}
        http 5 400 application/json | {"code":23000,"message":"illegal state","data":"Illegal state: well"}
        "#,
    );
}
