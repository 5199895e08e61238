use super::*;
use Unrecognized::{File, InvalidPath, NoDescription, NoFile};

fn entry(group: &str, data_id: &str, encrypted_data_key: &str) -> Arc<Entry> {
    let encrypted_data_key = encrypted_data_key.into();
    Arc::new(Entry {
        key: ConfigKey { namespace: "public".into(), group: group.into(), data_id: data_id.into() },
        content: format!("{group} {data_id}").into(),
        md5: "".into(),
        details: Details { content_type: "text".into(), encrypted_data_key, ..Details::default() },
        revision: base::Revision(1),
        created: base::Revision(1),
        created_ms: 0,
        modified_ms: 0,
        author: config::Author::default(),
    })
}

fn unpack(files: &[ArchiveFile]) -> Result<ArchivedConfigs, InvalidMetadata> {
    let archive = Archive::inspect(archive::pack(files)).expect("a valid archive");
    archived_configs(&archive, &"public".into())
}

/// Reads an archive with one config, `G/a.json`, and a metadata file.
fn with_metadata(file: &str, text: &str) -> Result<ArchivedConfigs, InvalidMetadata> {
    unpack(&[("G/a.json".into(), "1".into()), (file.into(), text.into())])
}

fn names(items: &[TransferItem]) -> Vec<String> {
    items.iter().map(|item| file_name(&item.key.group, &item.key.data_id)).collect()
}

#[test]
fn configs_named_like_folders_survive_export() {
    let items = [("..", "a"), ("G", "."), ("G", ".."), ("x:", "a"), ("x:y", "a")]
        .map(|(group, data_id)| entry(group, data_id, ""));
    let keys: Vec<ConfigKey> = items.iter().map(|entry| entry.key.clone()).collect();
    let page = Page { count: items.len(), items: items.into() };
    for format in [ArchiveFormat::Current, ArchiveFormat::Old] {
        let files = config_files(&page, format).expect("valid names");
        let (found, unrecognized) = unpack(&files).expect("valid");
        assert_eq!(found.into_iter().map(|item| item.key).collect::<Vec<_>>(), keys);
        assert_eq!(unrecognized, []);
    }
}

/// Nacos splits the path as it is written at each `/`, and imports a file only if that gives two
/// parts (`parseImportDataV2`).
#[test]
fn encrypted_config_is_importable_only_by_trine() {
    let items = vec![entry("G", "cipher-db", "key"), entry("G", "plain", "")];
    let files = config_files(&Page { count: 2, items }, ArchiveFormat::Current).expect("valid");
    let paths = files.iter().map(|(path, _)| &**path);
    assert!(paths.filter(|path| path.split('/').count() == 2).eq(["G/plain"]));
    let zip = archive::pack(&files);
    assert!(zip.windows(13).any(|bytes| bytes == b"./G/cipher-db"), "it is written unchanged");

    let (found, unrecognized) = unpack(&files).expect("valid");
    assert_eq!(names(&found), ["G/cipher-db", "G/plain"]);
    assert_eq!(found[0].details.encrypted_data_key.as_deref(), Some("key"));
    assert_eq!(unrecognized, []);
}

#[test]
fn each_file_is_a_config_or_reported() {
    let file = |name: &str| File(name.to_owned());
    let invalid = |name: &str| InvalidPath(name.to_owned());
    for (paths, configs, others) in [
        ("export/G/a.yaml,export/README.md", &["G/a.yaml"][..], vec![file("README.md")]),
        ("x/README,x/License.txt,x/G/a", &["G/a"], vec![file("README"), file("License.txt")]),
        ("G/ips.txt,G/old/app.yaml", &["G/ips.txt"], vec![invalid("G/old/app.yaml")]),
        ("G/changelog.xml,G/old/a.txt", &["G/changelog.xml"], vec![invalid("G/old/a.txt")]),
        ("app.yaml,G/a", &["G/a"], vec![invalid("app.yaml")]),
        ("README.md,G/a,H/b", &["G/a", "H/b"], vec![file("README.md")]),
        ("x\\G\\a.yaml,x\\H\\b", &["G/a.yaml", "H/b"], vec![]),
        ("G/README.md,G/a", &["G/README.md", "G/a"], vec![]),
        ("G/a.yaml,G/old/a.yaml", &["G/a.yaml"], vec![invalid("G/old/a.yaml")]),
        ("G/a b,G/c,G/c.bak", &["G/c"], vec![invalid("G/a b"), file("G/c.bak")]),
    ] {
        let files: Vec<ArchiveFile> = paths.split(',').map(|it| (it.into(), "1".into())).collect();
        let (found, unrecognized) = unpack(&files).expect("no metadata");
        assert_eq!(names(&found), configs, "{paths}");
        assert_eq!(unrecognized, others, "{paths}");
    }
}

#[test]
fn file_and_metadata_that_do_not_match_are_reported_once() {
    let item = |name| format!("- dataId: {name}\n  group: G\n  type: text\n");
    let text = format!("metadata:\n{}", ["a", "gone", "a b"].map(item).concat());
    let paths = [".metadata.yml", "G/a", "G/a b", "G/added.txt", "G/.DS_Store", "G/README.md"];
    let (found, unrecognized) = unpack(&paths.map(|it| (it.into(), text.as_str().into()))).unwrap();
    assert_eq!(names(&found), ["G/a"]);
    let expected = [
        NoFile("G/gone".to_owned()),
        InvalidPath("G/a b".to_owned()),
        File("G/.DS_Store".to_owned()),
        File("G/README.md".to_owned()),
        NoDescription("G/added.txt".to_owned()),
    ];
    assert_eq!(unrecognized, expected);
}

#[test]
fn type_is_read_as_people_spell_it() {
    for (written, expected) in
        [("yml", "yaml"), ("YAML", "yaml"), ("txt", "text"), ("unset", "unset"), ("jsno", "json")]
    {
        let text = format!("metadata:\n- dataId: a.json\n  group: G\n  type: {written}\n");
        let (found, _) = with_metadata(".metadata.yml", &text).expect("valid");
        assert_eq!(found[0].details.content_type.as_deref(), Some(expected), "{written}");
    }
}

#[test]
fn byte_order_mark_of_metadata_is_ignored() {
    for (file, text) in [
        (".metadata.yml", "metadata:\n- {appName: shop, dataId: a.json, group: G, type: json}"),
        (".meta.yml", "G.a~json.app=shop"),
    ] {
        let (found, _) = with_metadata(file, &format!("\u{feff}{text}")).expect("valid");
        assert_eq!(found[0].details.app_name.as_deref(), Some("shop"), "{file}");
    }
}

#[test]
fn invalid_metadata_is_named_with_its_cause() {
    let item = "- {dataId: a.json, group: G, type: json}\n";
    for (items, reason) in [
        ("- {dataId: a.json, type: json}", "line 2: the item has no `group`"),
        (&item.repeat(2), "line 3: G/a.json is listed twice"),
        ("", "line 1: the list is empty, although the archive has configs"),
    ] {
        let error = with_metadata(".metadata.yml", &format!("metadata:\n{items}")).unwrap_err();
        let expected = format!("the file .metadata.yml in the archive is invalid: {reason}");
        assert_eq!(error.to_string(), expected);
    }
}
