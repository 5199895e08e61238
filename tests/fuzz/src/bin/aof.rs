//! Files of the cache. The first byte chooses: the manifest, a log of an older Redis, or the end of
//! a log of Trine.
#![no_main]
#![forbid(unsafe_code)]

use aof::{Directory, Error, LogFile, LogWriter, Recovery};
use base::{Now, Rng};
use keyspace::Keyspace;
use std::{
    collections::BTreeMap,
    io::{self, ErrorKind, Read},
    sync::{Arc, Mutex},
};

const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";
const LOG: &str = "appendonlydir/appendonly.aof.1.incr.aof";

type Files = Arc<Mutex<BTreeMap<String, Vec<u8>>>>;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((choice, bytes)) = data.split_first() else { return };
    let files = Files::default();
    let add = |name: &str| {
        files.lock().expect("one thread").entry(name.to_owned()).or_default().extend(bytes);
    };
    match choice % 3 {
        0 => add(MANIFEST),
        1 => add("appendonly.aof"),
        _ => {
            let (_, mut writer) = recover(&files).expect("an empty directory");
            let written =
                writer.append(b"*3\r\n$3\r\nset\r\n$1\r\na\r\n$1\r\n1\r\n".to_vec(), None);
            written.and_then(|()| writer.sync()).expect("memory");
            add(LOG);
        }
    }
    // What was accepted once is accepted again, with the same keys.
    if let Ok((keys, _)) = recover(&files) {
        assert_eq!(recover(&files).expect("the same files").0, keys);
    }
});

/// Returns the number of keys.
fn recover(files: &Files) -> Result<(usize, LogWriter), Error> {
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([1; 32]));
    keyspace.is_loading = true;
    let mut recovery = Recovery::begin(Arc::new(Memory(files.clone())))?;
    while recovery.step(&mut keyspace)? {}
    Ok((keyspace.len(), recovery.finish(1)?))
}

struct Memory(Files);

struct File {
    files: Files,
    name: String,
}

impl Directory for Memory {
    fn open(&self, path: &str) -> io::Result<(Box<dyn Read + Send>, u64)> {
        let files = self.0.lock().expect("one thread");
        let bytes = files.get(path).ok_or(ErrorKind::NotFound)?.clone();
        let length = bytes.len() as u64;
        Ok((Box::new(io::Cursor::new(bytes)), length))
    }

    fn create(&self, path: &str) -> io::Result<Box<dyn LogFile>> {
        self.0.lock().expect("one thread").insert(path.to_owned(), Vec::new());
        Ok(Box::new(File { files: self.0.clone(), name: path.to_owned() }))
    }

    fn truncate(&self, path: &str, length: u64) -> io::Result<()> {
        let mut files = self.0.lock().expect("one thread");
        files.get_mut(path).ok_or(ErrorKind::NotFound)?.truncate(length as usize);
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut files = self.0.lock().expect("one thread");
        let file = files.remove(from).ok_or(ErrorKind::NotFound)?;
        files.insert(to.to_owned(), file);
        Ok(())
    }

    fn remove(&self, path: &str) -> io::Result<()> {
        self.0.lock().expect("one thread").remove(path);
        Ok(())
    }

    fn link(&self, _: &str, _: &str) -> io::Result<()> {
        unreachable!("a recovery links no file")
    }

    fn move_directory(&self, _: &str, _: &str) -> io::Result<()> {
        unreachable!("a recovery moves no directory")
    }

    fn remove_directory(&self, _: &str) -> io::Result<()> {
        unreachable!("a recovery removes no directory")
    }

    fn names(&self, path: &str) -> io::Result<Vec<String>> {
        let files = self.0.lock().expect("one thread");
        let names = files.keys().filter_map(|name| name.strip_prefix(path)?.strip_prefix('/'));
        Ok(names.map(str::to_owned).collect())
    }
}

impl LogFile for File {
    fn append(&self, bytes: &[u8]) -> io::Result<()> {
        let mut files = self.files.lock().expect("one thread");
        files.entry(self.name.clone()).or_default().extend(bytes);
        Ok(())
    }

    fn overwrite(&self, bytes: &[u8]) -> io::Result<()> {
        self.files.lock().expect("one thread").insert(self.name.clone(), bytes.to_vec());
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}
