//! Search, removal by ids, history.

use super::*;

#[test]
fn removal_by_ids_needs_permission_for_each_config() {
    let mut test = TestSession::new(Login::Required);
    test.command("user ann team");
    test.command("remember ann pw");
    let permission = access::Permission { resource: "public:*:*".into(), action: "rw".into() };
    test.views.access.permissions.entry("team".into()).or_default().insert(permission);
    check(
        &run_script(
            &mut test,
            r#"
            config #21 public/G/a 1 text x
            config #23 ns1/H/b 2 text y
            http DELETE /nacos/v1/cs/configs?delType=ids&ids=21,23&username=ann&password=pw
            http DELETE /nacos/v1/cs/configs?delType=ids&ids=21
            http DELETE /nacos/v1/cs/configs?delType=ids&ids=21&username=ann&password=pw
            http GET /nacos/v1/cs/configs?search=blur&dataId=&group=&tenant=ns1&pageNo=1&pageSize=9&username=ann&password=pw
            "#,
        ),
        r#"
        http 1 403 application/json;charset=UTF-8 | {"timestamp":"2026-11-21T03:44:53.996+00:00","status":403,"error":"Forbidden","message":"authorization failed!","path":"/nacos/v1/cs/configs"}
        http 2 403 application/json;charset=UTF-8 | {"timestamp":"2026-11-21T03:44:53.996+00:00","status":403,"error":"Forbidden","message":"user not found!","path":"/nacos/v1/cs/configs"}
        ask q3 Config(Write(Write { action: Remove { key: ConfigKey { namespace: "public", group: "G", data_id: "a" } }, author: Author { user: "ann", address: "10.0.0.9" }, note: "", review: Direct, reverts: None }))
        http 4 403 application/json;charset=UTF-8 | {"timestamp":"2026-11-21T03:44:53.996+00:00","status":403,"error":"Forbidden","message":"authorization failed!","path":"/nacos/v1/cs/configs"}
        "#,
    );
}

/// The history row of an update shows the content before the update. Publishing that content again
/// reverts the update. Rows of a gray version are skipped in the search for the previous formal
/// content, and vice versa.
#[test]
fn history_row_shows_replaced_content() {
    let key = r#"key: ConfigKey { namespace: "public", group: "G", data_id: "fx.yaml" }"#;
    let row = |id: u64, md5: &str, content: &str, op: &str, extra: &str| {
        format!(
            r#"{{"id":"{id}","lastId":-1,"dataId":"fx.yaml","group":"G","tenant":"","appName":"","md5":{md5},"content":{content},"srcIp":"","srcUser":null,"opType":"{op}         ",{extra},"createdTime":"2026-11-21T03:44:53.996+00:00","lastModifiedTime":"2026-11-21T03:44:53.996+00:00","encryptedDataKey":{}}}"#,
            if md5 == "null" { "null" } else { "\"\"" }
        )
    };
    let gray = r#""publishType":"gray","grayName":"beta","extInfo":"{\"gray_name\":\"beta\",\"gray_rule\":\"{\\\"type\\\":\\\"beta\\\",\\\"expr\\\":\\\"1.2.3.4\\\",\\\"version\\\":\\\"1.0.0\\\",\\\"priority\\\":\\\"2147483647\\\"}\"}""#;
    let formal = r#""publishType":"formal","grayName":"","extInfo":"{\"type\":\"yaml\"}""#;
    let head = "200 application/json;charset=UTF-8 linearizable@7";
    check(
        &run(r#"
        http GET /nacos/v1/cs/history?search=accurate&dataId=fx.yaml&group=G&pageNo=1&pageSize=2
        answer q1 page 3 D|5|beta:1.2.3.4|public/G/fx.yaml m5 yaml g;I|4|beta:1.2.3.4|public/G/fx.yaml m4 yaml g
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G&nid=8
        answer q2 history U|8||public/G/fx.yaml m8 yaml new;U|7|beta:1.2.3.4|public/G/fx.yaml m7 yaml g
        answer q3 history I|3||public/G/fx.yaml m3 yaml old
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G&nid=3
        answer q4 history I|3||public/G/fx.yaml m3 yaml old
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G&nid=6
        answer q5 history I|3||public/G/fx.yaml m3 yaml old
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G&nid=8
        answer q6 history U|8||public/G/fx.yaml m8 yaml new
        answer q7 history
        http GET /nacos/v1/cs/history/previous?dataId=fx.yaml&group=G&id=9
        answer q8 history U|8||public/G/fx.yaml m8 yaml new;U|6||public/G/fx.yaml m6 yaml mid
        http GET /nacos/v1/cs/history/previous?dataId=fx.yaml&group=G&id=1
        answer q9 history U|8||public/G/fx.yaml m8 yaml new
        answer q10 history
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G
        http GET /nacos/v1/cs/history?dataId=fx.yaml&group=G&nid=x
        "#),
        &[
            format!("ask q1 Config(HistoryPage {{ {key}, offset: 0, limit: 2 }})"),
            format!(
                r#"http 1 {head} | {{"totalCount":3,"pageNumber":1,"pagesAvailable":2,"pageItems":[{},{}]}}"#,
                row(5, "null", "null", "D", gray),
                row(4, "null", "null", "I", gray)
            ),
            format!("ask q2 Config(History {{ {key}, before: Some(Revision(9)), limit: 4 }})"),
            format!("ask q3 Config(History {{ {key}, before: Some(Revision(7)), limit: 4 }})"),
            format!("http 2 {head} | {}", row(8, "\"m3\"", "\"old\"", "U", formal)),
            format!("ask q4 Config(History {{ {key}, before: Some(Revision(4)), limit: 4 }})"),
            format!("http 3 {head} | {}", row(3, "\"m3\"", "\"old\"", "I", formal)),
            format!("ask q5 Config(History {{ {key}, before: Some(Revision(7)), limit: 4 }})"),
            "http 4 404 text/plain;charset=UTF-8 | certain config history for nid = 6 not exist"
                .to_owned(),
            format!("ask q6 Config(History {{ {key}, before: Some(Revision(9)), limit: 4 }})"),
            format!("ask q7 Config(History {{ {key}, before: Some(Revision(8)), limit: 4 }})"),
            "http 5 404 text/plain;charset=UTF-8 | certain config history for nid = 8 not exist"
                .to_owned(),
            format!("ask q8 Config(History {{ {key}, before: None, limit: 4 }})"),
            format!("http 6 {head} | {}", row(8, "\"m6\"", "\"mid\"", "U", formal)),
            format!("ask q9 Config(History {{ {key}, before: None, limit: 4 }})"),
            format!("ask q10 Config(History {{ {key}, before: Some(Revision(8)), limit: 4 }})"),
            "http 7 404 text/plain;charset=UTF-8 | previous config history for id = 1 not exist"
                .to_owned(),
            "http 8 500 text/plain;charset=UTF-8 | caused: Required request parameter &#39;nid&#39; for method parameter type Long is not present;".to_owned(),
            "http 9 400 text/plain;charset=UTF-8 | caused: invalid nid : x: a number that a list shows is taken;".to_owned(),
        ]
        .join("\n"),
    );
}
