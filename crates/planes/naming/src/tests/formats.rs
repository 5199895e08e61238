//! Recorded rows of the state tables.

use crate::replicated::{instance_override::InstanceOverride, rows, state::StateChange as Change};
use testkit::{Format, decode_row, encode_row, samples};

#[test]
fn rows_keep_their_encoding() {
    let format: Format<Change> = Format {
        name: "rows",
        version_at: 0,
        encode: |change| encode_row(rows::row(change)),
        decode: |bytes| rows::read(&decode_row(bytes)),
    };
    let mut all: Vec<Change> =
        samples().into_iter().map(|(service, data)| Change::PutMetadata(service, data)).collect();
    all.extend(samples().into_iter().map(|(service, data)| Change::PutInstance(service, data)));
    all.extend(
        samples()
            .into_iter()
            .map(|(service, address, data)| Change::PutOverride(service, address, data)),
    );
    all.extend(
        samples().into_iter().map(|(service, name, data)| Change::PutCluster(service, name, data)),
    );
    all.extend(samples().into_iter().map(Change::PutSwitches));
    let (service, address, stored) = samples().remove(0);
    all.push(Change::PutOverride(
        service,
        address,
        InstanceOverride { is_lasting: true, ..stored },
    ));
    format.check(env!("CARGO_MANIFEST_DIR"), &all);
}
