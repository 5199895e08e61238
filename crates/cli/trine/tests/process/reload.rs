//! Reload of the settings file while a server runs.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    path::Path,
    process::{Child, Command, Stdio},
};
use tempfile::TempDir;

const TRINE: &str = env!("CARGO_BIN_EXE_trine");
const SETTINGS: &str = "memory = true\nadmin_password_file = \"password\"\n\
                        listen = { api = \"127.0.0.1:0\", grpc = \"\", peer = \"\" }\n";

struct Server {
    process: Child,
    address: String,
    directory: TempDir,
}

impl Server {
    fn start() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        fs::write(directory.path().join("password"), "Pa55-of-this-test").expect("a file");
        write_settings(directory.path(), "");
        let mut process = Command::new(TRINE)
            .args(["server", "--file", "trine.toml"])
            .current_dir(directory.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary was built");
        let lines = BufReader::new(process.stdout.take().expect("piped")).lines();
        let lines = lines.map_while(Result::ok).take_while(|line| !line.contains("ready in"));
        let addresses = lines.filter_map(|line| {
            line.trim().strip_prefix("nacos ")?.split_whitespace().next().map(str::to_owned)
        });
        let address = addresses.last().expect("the banner shows the address");
        Self { process, address, directory }
    }

    /// Runs a command. Returns its exit code and its output, messages included.
    fn run(&self, line: &str) -> (i32, String) {
        let output = Command::new(TRINE)
            .args(line.split(' '))
            .env("TRINE_SERVER", &self.address)
            .env("XDG_CONFIG_HOME", self.directory.path().join("config"))
            .env_remove("TRINE_TOKEN_FILE")
            .current_dir(self.directory.path())
            .stdin(Stdio::null())
            .output()
            .expect("the binary was built");
        let text = [output.stdout, output.stderr].concat();
        (output.status.code().expect("not killed"), String::from_utf8(text).expect("plain text"))
    }

    /// Reads a config through the Nacos API, without a login. Returns whether the server permits it.
    fn permits_strangers(&self) -> bool {
        let mut stream = TcpStream::connect(&self.address).expect("it listens");
        let request = "GET /nacos/v1/cs/configs?dataId=a&group=g HTTP/1.1\r\nhost: a\r\n\
                       user-agent: Old-Script/1\r\nconnection: close\r\n\r\n";
        stream.write_all(request.as_bytes()).expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("a response");
        // The config does not exist, so a permitted read returns 404.
        response.starts_with("HTTP/1.1 404 ")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn write_settings(directory: &Path, further: &str) {
    fs::write(directory.join("trine.toml"), format!("{further}{SETTINGS}")).expect("a file");
}

#[test]
fn reload_switches_login_without_restart() {
    let server = Server::start();
    let directory = server.directory.path();
    assert!(!server.permits_strangers());
    assert_eq!(server.run("reload").0, 4, "it needs a login");
    assert_eq!(server.run("login --password-file password").0, 0);
    assert!(server.run("reload").1.contains("nothing has changed"));
    write_settings(directory, "auth = \"warn\"\nstop_timeout = \"5s\"\n");
    let (code, output) = server.run("reload");
    assert_eq!(code, 0, "{output}");
    assert!(output.contains("auth\tin effect"), "{output}");
    assert!(output.contains("stop_timeout\tneeds a restart"), "{output}");
    assert!(server.permits_strangers());
    let (_, clients) = server.run("user anonymous");
    assert!(clients.contains("127.0.0.1\tOld-Script/1"), "{clients}");
    assert!(clients.contains("read configs\tno credential"), "{clients}");
    // An invalid file changes nothing.
    write_settings(directory, "auth = \"on\"\nauht = 1\n");
    let (code, output) = server.run("reload");
    assert_eq!(code, 2, "{output}");
    assert!(output.contains("did you mean `auth`?"), "{output}");
    assert!(output.contains("\n             |\n           2 | auht = 1"), "{output}");
    assert!(server.permits_strangers());
    write_settings(directory, "auth = \"on\"\n");
    assert_eq!(server.run("reload").0, 0);
    assert!(!server.permits_strangers());
}
