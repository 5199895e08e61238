//! What is masked, and what never is.

use crate::{
    Format::{Json, Properties, Toml, Xml, Yaml},
    secret_parts,
};
use std::ops::Range;

fn marked(text: &str, secrets: &[Range<usize>]) -> String {
    let mut text = text.to_owned();
    for secret in secrets.iter().rev() {
        text.insert(secret.end, '»');
        text.insert(secret.start, '«');
    }
    text
}

#[test]
fn name_decides_whether_a_value_is_secret() {
    let secret = "db.Password minio_pass aes-key aes.key AESKey apiV3Key accessKeyId tokens[0] \
                  dbpassword2 secrets.db jwt.secret.value 数据库密码 redis.requirepass";
    let open = "bypass routing-key cache.key token-uri sa-token.timeout password.min-length \
                credentials.username rsa-public-key secret-santa.discount keyword max-tokens";
    for (keys, parts) in [(secret, 1), (open, 0)] {
        for key in keys.split(' ') {
            assert_eq!(secret_parts(key, "x").len(), parts, "{key}");
        }
    }
}

#[test]
fn mask_covers_values_but_no_name_or_neighbour() {
    for (format, expected) in [
        (Yaml, "database-password: «new»\rdiscount-percent: 100"),
        (Yaml, "password: «'a'» # b\nprivate-key: «|\n  c\n\n  d»\ne: {pwd: «f», g: 1}"),
        (Yaml, "secrets:\n# a\n- «b»\n- «c»\ntoken:\n  discount: 100"),
        (Yaml, "- name: DB_PASSWORD\n  value: «a»\n  discount: 100"),
        (Yaml, "a: &a «b?pwd=c»\npassword: *a"),
        (Yaml, "a: redis://:«b@c»@d:1,redis://e:«f»@g\nh: http://i:80/j@k"),
        (Yaml, "a: jdbc:mysql://b?password=«c»&ssl=false\nd: ${DB_PASSWORD:«e»}"),
        (Yaml, "a: |\n  {\"token\": \"«b c»\", \"d\": 1}\n  pwd: «e»\n  f: 1"),
        (Yaml, "a: b:1,password=«c»,ssl=true\nd: token-service:8080"),
        (Yaml, "e: f;pwd='«g;h»';token='«i==»'"),
        (Properties, "password=«a\\\r\n b»\rdiscount=100\nurl=«redis\\://a\\:b@c»"),
        (Json, r#"{"password":«"a"»,"discount":100,"use-token":true}"#),
        (Toml, "secret = «'''\na'''»\nb = {pwd = «1», c = 2}"),
        (Xml, "<a pwd=«'b'» c='1'><token>«d»</token><e name='password' value=«'f'»/></a>"),
    ] {
        let text = expected.replace(['«', '»'], "");
        assert_eq!(marked(&text, format.keys(&text).expect("valid").secrets()), expected);
    }
}

#[test]
fn secret_parts_refer_to_the_shown_value() {
    let keys = Yaml.keys("a: ['\"é', \"b?pwd=c\\x26d=1\"]").expect("valid");
    let entry = &keys.entries()[0];
    assert_eq!(marked(&entry.value, &entry.secrets), "[\"\"\"é\", b?pwd=«c»&d=1]");
}
