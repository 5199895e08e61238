//! Damage to the files of a store that does not run.

use crate::world::World;

const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";

/// What has happened to the last log of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogDamage {
    /// Its second half and the watermark are gone, as with a disk that ignores fsync. The store
    /// cannot notice that.
    Truncated,
    /// One bit in its middle has flipped. The store refuses to start.
    Corrupt,
}

impl World {
    /// Damages the last log of a store. The laws then excuse the consequences for this store alone.
    ///
    /// # Panics
    /// If the store runs, or has no files.
    pub fn damage_store(&mut self, store: usize, damage: LogDamage) {
        let state = &mut self.cache.stores[store];
        assert!(state.process.is_none(), "the store does not run");
        let manifest = String::from_utf8(state.directory.read(MANIFEST)).expect("text");
        let name = manifest.split(' ').rfind(|word| word.ends_with(".incr.aof")).expect("a log");
        let path = format!("appendonlydir/{name}");
        let log = state.directory.read(&path);
        match damage {
            LogDamage::Truncated => {
                state.directory.write(&path, &log[..log.len() / 2]);
                state.directory.write("aof-watermark", b"");
            }
            LogDamage::Corrupt => state.directory.damage(&path, log.len() / 2),
        }
        state.damage = Some(damage);
        self.cache.laws.forget_files(store);
    }

    pub(super) fn refuse_files(&mut self, store: usize, error: &aof::Error) {
        if self.cache.stores[store].damage != Some(LogDamage::Corrupt) {
            self.check_law(Err(format!("store {store} cannot read its files: {error}")));
        }
        let machine = self.cache.stores[store].machine;
        let host = self.machines[machine].host().expect("a store runs beside its node");
        host.report_store_damage(
            self.machines[machine].now(self.now),
            self.store_number(store),
            Some(error.to_string().into()),
        );
        self.process_host_outputs(machine);
    }
}
