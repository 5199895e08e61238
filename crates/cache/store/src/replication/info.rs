//! The replication as `ROLE` and `INFO` show it.

use super::{Replica, ReplicaState, Replication};
use crate::role::RoleState;
use base::Instant;
use keyspace::ReplyWriter;

impl Replication {
    /// Writes the reply to `ROLE`.
    pub fn write_role(&self, role: &RoleState, reply: &mut ReplyWriter<'_>) {
        if let Some(link) = role.link_status() {
            let (host, port) = link.shown_address();
            reply.array(5);
            reply.bulk(b"slave");
            reply.bulk(host.as_bytes());
            reply.integer(port.into());
            reply.bulk(link.state.as_bytes());
            reply.integer(if link.is_online { self.backlog.end as i64 } else { -1 });
            return;
        }
        let replicas = self.replicas();
        let online: Vec<&Replica> =
            replicas.filter(|it| it.state == ReplicaState::Online).collect();
        reply.array(3);
        reply.bulk(b"master");
        reply.integer(self.backlog.end as i64);
        reply.array(online.len());
        for replica in online {
            let (host, port) = replica.endpoint();
            reply.array(3);
            reply.bulk(host.as_bytes());
            reply.bulk(port.to_string().as_bytes());
            reply.bulk(replica.offset.to_string().as_bytes());
        }
    }

    /// The section `Replication` of `INFO`. The reason for a failed link can name a key, so it is
    /// left out unless `shows_keys`.
    pub fn info(
        &self,
        role: &RoleState,
        shows_keys: bool,
        now: Instant,
    ) -> Vec<(&'static str, String)> {
        let flag = |is_set: bool| u8::from(is_set).to_string();
        let offset = self.backlog.end.to_string();
        let mut fields = Vec::new();
        if let Some(link) = role.link_status() {
            let (host, port) = link.shown_address();
            let silent = link.contact.map(|contact| now.since(contact).as_secs().to_string());
            fields.extend([
                ("role", "slave".to_owned()),
                ("master_host", host.to_owned()),
                ("master_port", port.to_string()),
                ("master_link_status", if link.is_online { "up" } else { "down" }.to_owned()),
                ("master_last_io_seconds_ago", silent.unwrap_or("-1".to_owned())),
                ("master_sync_in_progress", flag(link.is_receiving_keys)),
                ("slave_read_repl_offset", offset.clone()),
                ("slave_repl_offset", offset.clone()),
                ("slave_priority", "100".to_owned()),
                ("slave_read_only", "1".to_owned()),
                ("replica_announced", "1".to_owned()),
            ]);
            if !link.is_online {
                let seconds = now.since(link.down_since).as_secs();
                fields.push(("master_link_down_since_seconds", seconds.to_string()));
            }
            if let Some(reason) = link.last_failure.filter(|_| shows_keys) {
                // Clients would split the value at its commas.
                fields.push(("master_link_down_reason", reason.replace(',', ";")));
            }
        } else {
            fields.push(("role", "master".to_owned()));
        }
        let replicas = self.replicas().filter(|it| it.state != ReplicaState::Greeting);
        fields.push(("connected_slaves", replicas.clone().count().to_string()));
        // Only the first eight replicas are listed. `ROLE` lists all that are online.
        const NAMES: [&str; 8] =
            ["slave0", "slave1", "slave2", "slave3", "slave4", "slave5", "slave6", "slave7"];
        for (name, replica) in NAMES.into_iter().zip(replicas) {
            let (host, port) = replica.endpoint();
            let is_online = replica.state == ReplicaState::Online;
            let state = if is_online { "online" } else { "send_bulk" };
            let offset = replica.offset;
            let lag = now.since(replica.last_message).as_secs();
            let text = format!("ip={host},port={port},state={state},offset={offset},lag={lag}");
            fields.push((name, text));
        }
        let (former, former_end) = match self.ids.former() {
            Some((id, offset)) => (id.to_owned(), (offset + 1).to_string()),
            None => ("0".repeat(40), "-1".to_owned()),
        };
        let backlog = &self.backlog;
        fields.extend([
            ("master_failover_state", self.failover_state(role).to_owned()),
            ("master_replid", self.id().to_owned()),
            ("master_replid2", former),
            ("master_repl_offset", offset),
            ("second_repl_offset", former_end),
            ("repl_backlog_active", flag(backlog.is_active)),
            ("repl_backlog_size", backlog.bytes_max().to_string()),
            ("repl_backlog_first_byte_offset", (backlog.start() + 1).to_string()),
            ("repl_backlog_histlen", backlog.bytes().to_string()),
        ]);
        fields
    }
}
