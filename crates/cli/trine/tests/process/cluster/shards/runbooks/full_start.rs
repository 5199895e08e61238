//! Starts on a disk without a free byte.

use super::{Cluster, inventory::request, small_disk::SmallDisk};
use crate::harness::wait_until;
use std::{fs, path::Path};

const CONFIGS: &str = "/nacos/v1/cs/configs";

/// Removes the unused end of the log, in which a start could find room. A log has none after a
/// large write.
fn trim_log(data: &Path) {
    for path in storage::LOG_FILES.map(|name| data.join(name)).iter().filter(|it| it.exists()) {
        let bytes = fs::read(path).expect("a segment");
        let used = bytes.iter().rposition(|byte| *byte != 0).expect("it has a group") + 1;
        fs::write(path, &bytes[..used.next_multiple_of(storage::SECTOR_BYTES)]).expect("it fits");
    }
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn start_on_a_full_disk_serves_or_waits_for_space() {
    let mut cluster = Cluster::on_loopback(1);
    let disk = SmallDisk::mount(&cluster.nodes[0].data);
    let data = disk.path.join("data");
    cluster.nodes[0].data.clone_from(&data);
    let mut cluster = cluster.started();
    let api = cluster.api(0);
    let content = "x".repeat(300_000);
    let form = format!("dataId=a&group=g&content={content}");
    assert_eq!(request(api, "POST", CONFIGS, &form), "true");
    let is_served = || request(api, "GET", &format!("{CONFIGS}?dataId=a&group=g"), "") == content;
    let start_full = |cluster: &mut Cluster| {
        trim_log(&data);
        disk.fill();
        cluster.start(0);
    };

    // The first start releases the reserve, and the others have only the space kept for them.
    for _ in 0..3 {
        cluster.kill(0);
        start_full(&mut cluster);
        cluster.wait_ready(0);
        assert!(is_served());
    }

    cluster.kill(0);
    fs::remove_file(data.join("reserve")).expect("a part is left");
    start_full(&mut cluster);
    wait_until("the report", || cluster.log(0).contains("the start waits for disk space"));
    disk.free();
    cluster.wait_ready(0);
    assert!(is_served());
}
