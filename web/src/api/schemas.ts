// Generated from crates/edges/api/openapi.json by `npm run types`. Do not edit.
export type paths = Record<string, never>;
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        AccessLevel: "none" | "read" | "write";
        AccessRevision: {
            revision: number;
        };
        Advice: "check-application" | "check-beats" | "check-answers" | "check-nodes" | "check-registration" | "enable" | "raise-weight" | "correct-registration" | "correct-name" | "compare-nodes" | "correct-write" | "check-callers" | "assign-slots" | "check-stores" | "check-shards" | "check-disk" | "free-memory";
        Agreement: {
            agree: boolean;
            nodes: components["schemas"]["NodeAgreement"][];
            pairs: components["schemas"]["PairAgreement"][];
            silent: string[];
            since: string;
            until: string;
        };
        AnonymousClient: {
            address: string;
            agent: string;
            last: string;
            reason: string;
            requests: number;
            user: string;
            uses: string[];
        };
        AnonymousClients: {
            items: components["schemas"]["AnonymousClient"][];
            silent: string[];
        };
        ApiToken: {
            created_at: string;
            etag: string;
            expires_at?: string;
            name: string;
            role?: string;
        };
        ApiTokenList: {
            count: number;
            items: components["schemas"]["ApiToken"][];
            offset: number;
        };
        AuditRecord: {
            action: string;
            actor: string;
            address: string;
            at: string;
            count: number;
            detail: string;
            id: number;
            node: string;
            resource: string;
            result: string;
        };
        AuditRecords: {
            items: components["schemas"]["AuditRecord"][];
            next: number | null;
        };
        BackupPosition: {
            applied: number;
            cluster: string;
            last_change: number;
        };
        BeatResult: {
            interval_ms: number;
            known: boolean;
        };
        Cache: {
            databases: number;
            default: boolean;
            mode: "single" | "auto" | "manual";
            name: string;
            nodes: string[];
            readable: boolean;
        };
        CacheActivity: {
            client_writes: number;
            evicted: number;
            flushes: number;
            unix_ms: number;
        };
        CacheBatchResult: {
            activity: components["schemas"]["CacheActivity"] | null;
            capacity: components["schemas"]["CacheCapacity"];
            history: string;
            keys: number;
        };
        CacheCapacity: {
            disk_bytes_max: number | null;
            eviction: string;
            full: boolean;
            memory_bytes_max: number | null;
            sharded: boolean;
        };
        CacheElement: {
            cut?: boolean;
            name: string;
            value?: string;
        };
        CacheExport: {
            commands: string;
            keys: number;
            last: boolean;
            slots: [
                number,
                number
            ][];
            unix_ms: number | null;
        };
        CacheKey: {
            binary?: boolean;
            bytes: number;
            db: number;
            elements?: components["schemas"]["CacheElement"][];
            etag?: string;
            expires_at?: string;
            key: string;
            length: number;
            next?: string;
            next_start?: number;
            slot: number;
            store: string;
            ttl_ms?: number;
            type: string;
            value?: string;
        };
        CacheKeyDetails: {
            bytes: number;
            cut?: boolean;
            expires_at?: string;
            ttl_ms?: number;
            type: string;
        };
        CacheKeys: {
            details: components["schemas"]["CacheKeyDetails"][];
            keys: string[];
            missing?: string[];
            next?: number;
            next_store?: string;
        };
        CacheList: {
            count: number;
            items: components["schemas"]["Cache"][];
            offset: number;
        };
        CacheMemory: {
            bytes: number;
            complete: boolean;
            keys: number;
            largest: components["schemas"]["LargeKey"][];
            missing?: string[];
            next?: string;
            next_store?: string;
            prefixes: components["schemas"]["KeyPrefix"][];
        };
        CacheOwner: {
            api: string | null;
            cache: string;
            slots: [
                number,
                number
            ][];
            store: string | null;
        };
        CacheOwners: {
            node: string;
            owners: components["schemas"]["CacheOwner"][];
        };
        CachePlan: {
            steps: string[];
        };
        CachePolicy: {
            acks: "primary" | "replica";
            balance: "load" | "memory" | "slots" | "off";
            consistency: "eventual" | "linearizable";
            name: string;
            replace_after_s: number;
            replicas: number;
        };
        CacheShard: {
            cache: string;
            consistency: "eventual" | "linearizable";
            cpu_percent?: number;
            epoch: number;
            id: number;
            memory_bytes?: number;
            primary?: components["schemas"]["ShardPrimary"];
            replicas: components["schemas"]["ShardReplica"][];
            reported_by: string[];
            slots: [
                number,
                number
            ][];
            state: components["schemas"]["ShardState"];
        };
        CacheShards: {
            caches: components["schemas"]["CachePolicy"][];
            draining: string[];
            moves: components["schemas"]["SlotMove"][];
            shards: components["schemas"]["CacheShard"][];
            spares: string[];
            version: number;
            voters: string[];
        };
        CacheSlots: {
            largest: components["schemas"]["SlotKeys"][];
            ranges: components["schemas"]["SlotRange"][];
            silent?: string[];
            stores: components["schemas"]["CacheStore"][];
        };
        CacheStatus: {
            commands: number;
            connections: number;
            databases?: components["schemas"]["DatabaseKeys"][];
            disk: string;
            disk_bytes: number;
            evicted: number;
            eviction: string;
            expired: number;
            fullest?: components["schemas"]["StoreMemory"];
            hits: number;
            keys: number;
            memory_bytes: number;
            memory_bytes_max: number;
            misses: number;
            node: string;
            silent?: string[];
            stores: components["schemas"]["CacheStore"][];
        };
        CacheStore: {
            address: string;
            epoch: number;
            health: components["schemas"]["StoreHealth"];
            id?: string;
            name: string;
            node?: string;
            numbers?: components["schemas"]["StoreNumbers"];
            primary?: string;
            role: components["schemas"]["StoreRole"];
            slots: [
                number,
                number
            ][];
        };
        CacheSwitch: {
            cache: string;
            cancelled?: string;
            ended: boolean;
            index: number;
            mode: "auto" | "manual";
        };
        CacheSwitches: {
            last?: components["schemas"]["CacheSwitch"];
            version: number;
        };
        CallerCause: {
            id: "stale-subscribers";
            values: components["schemas"]["CallerCauseStaleSubscribers"];
        };
        CallerCauseStaleSubscribers: {
            count: number;
            since: string;
            subscribers: string[];
        };
        Cause: components["schemas"]["ListedCause"] | components["schemas"]["MissingCause"] | components["schemas"]["CallerCause"] | components["schemas"]["ConfigCause"] | components["schemas"]["LockCause"] | components["schemas"]["SlotCause"] | components["schemas"]["EventGap"];
        ChangeEffect: {
            after_md5?: string;
            before_md5?: string;
            compared_by: components["schemas"]["ComparedBy"];
            data_id: string;
            ends_rollout?: boolean;
            gray: components["schemas"]["GrayListeners"][];
            group: string;
            keys: components["schemas"]["KeyChange"][];
            line_ends?: components["schemas"]["LineEndChange"];
            listeners: number;
            more_keys: number;
            namespace: string;
            syntax?: components["schemas"]["InvalidSyntax"];
        };
        ChangeRequest: {
            approvers?: string[];
            author: string;
            changes: components["schemas"]["RequestedChange"][];
            configs: string[];
            created_at: string;
            decision?: components["schemas"]["ReviewDecision"];
            id: number;
            may_review: boolean;
            may_withdraw: boolean;
            namespace: string;
            note: string;
            outdated: boolean;
            rollout?: components["schemas"]["RequestedRollout"];
            silent?: string[];
            state: components["schemas"]["ChangeRequestState"];
            token?: string;
        };
        ChangeRequestState: "pending" | "approved" | "rejected" | "withdrawn" | "purged";
        ChangeRequestSummary: {
            approvers?: string[];
            author: string;
            configs: string[];
            created_at: string;
            decision?: components["schemas"]["ReviewDecision"];
            id: number;
            namespace: string;
            note: string;
            outdated: boolean;
            state: components["schemas"]["ChangeRequestState"];
            token?: string;
        };
        ChangeRequestSummaryList: {
            count: number;
            items: components["schemas"]["ChangeRequestSummary"][];
            offset: number;
        };
        ChangeSet: {
            approved_by?: string;
            bypass_reason?: string;
            change_request?: number;
            configs: components["schemas"]["ChangeSetConfig"][];
            modified_at: string;
            modified_by: string;
            note?: string;
            revision: number;
        };
        ChangeSetConfig: {
            data_id: string;
            gray?: string;
            group: string;
            namespace: string;
            operation: components["schemas"]["PastOperation"];
            previous_revision?: number;
            superseded: boolean;
        };
        ChangeSetDetails: {
            approved_by?: string;
            bypass_reason?: string;
            change_request?: number;
            configs: components["schemas"]["ChangeSetConfig"][];
            modified_at: string;
            modified_by: string;
            note?: string;
            revert_refusal?: components["schemas"]["Problem"];
            revision: number;
        };
        ChangeSets: {
            before?: number;
            items: components["schemas"]["ChangeSet"][];
        };
        CheckLine: {
            detail: string;
            name: string;
            passed: boolean;
        };
        Cluster: {
            consensus: string | null;
            formation: "fresh" | "adopted" | "formed" | "joining";
            id: string | null;
            members: components["schemas"]["Member"][];
            protocol: number | null;
            tokens: components["schemas"]["JoinToken"][];
        };
        ComparedBy: "keys" | "lines" | "nothing";
        Config: {
            app: string;
            behind?: number;
            bytes: number;
            content: string;
            created_at: string;
            data_id: string;
            description: string;
            encrypted_data_key?: string;
            group: string;
            listeners?: number;
            md5: string;
            modified_at: string;
            modified_by: string;
            namespace: string;
            own_keys?: string[];
            revision: number;
            tags: string;
            type: string;
        };
        ConfigCause: {
            id: "published";
            values: components["schemas"]["ConfigCausePublished"];
        } | {
            id: "removed";
            values: components["schemas"]["ConfigCauseRemoved"];
        } | {
            id: "write-refused";
            values: components["schemas"]["ConfigCauseWriteRefused"];
        };
        ConfigCausePublished: {
            address: string;
            at: string;
            md5: string;
            revision: number;
            user: string;
        };
        ConfigCauseRemoved: {
            at: string;
            revision: number;
        };
        ConfigCauseWriteRefused: {
            at: string;
            reason: string;
        };
        ConfigChange: {
            address: string;
            app?: string;
            approved_by?: string;
            bypass_reason?: string;
            bytes: number;
            change_request?: number;
            content?: string;
            description?: string;
            encrypted_data_key?: string;
            gray?: string;
            md5: string;
            modified_at: string;
            modified_by: string;
            note?: string;
            operation: "insert" | "update" | "delete";
            own_keys?: string[];
            revision: number;
            rollout?: components["schemas"]["RolloutChange"];
            tags?: string;
            type: string;
        };
        ConfigDifference: {
            compared_by: components["schemas"]["ComparedBy"];
            data_id: string;
            exists_in: components["schemas"]["ExistsIn"];
            folded_keys: number;
            group: string;
            keys: components["schemas"]["KeyChange"][];
            line_ends?: components["schemas"]["LineEndChange"];
            more_keys: number;
        };
        ConfigHistory: {
            before?: number;
            changes: components["schemas"]["ConfigChange"][];
        };
        ConfigListener: {
            address: string;
            application: string;
            current: boolean;
            gray?: string;
            md5: string;
            node: string;
            sdk: string;
        };
        ConfigListeners: {
            items: components["schemas"]["ConfigListener"][];
            silent: string[];
        };
        ConfigMatch: {
            app: string;
            behind?: number;
            bytes: number;
            change_request?: number;
            data_id: string;
            description: string;
            encrypted_data_key?: string;
            gray?: string;
            group: string;
            lines: components["schemas"]["MatchedLine"][];
            listeners?: number;
            md5: string;
            modified_at: string;
            modified_by: string;
            more_lines: boolean;
            namespace: string;
            revision: number;
            tags: string;
            type: string;
        };
        ConfigMatchList: {
            count: number;
            items: components["schemas"]["ConfigMatch"][];
            offset: number;
        };
        ConfigName: {
            data_id: string;
            group: string;
            namespace: string;
        };
        ConfigPlan: {
            changes: components["schemas"]["ChangeEffect"][];
            refusal?: components["schemas"]["Problem"];
            silent: string[];
        };
        ConfigRetention: {
            automatic: boolean;
            bytes: number;
            evicting: boolean;
            max_age_ms: number;
            max_bytes?: number;
            max_versions: number;
        };
        ConfigSummary: {
            app: string;
            behind?: number;
            bytes: number;
            data_id: string;
            description: string;
            encrypted_data_key?: string;
            group: string;
            listeners?: number;
            md5: string;
            modified_at: string;
            modified_by: string;
            namespace: string;
            revision: number;
            tags: string;
            type: string;
        };
        ConfigSummaryList: {
            count: number;
            items: components["schemas"]["ConfigSummary"][];
            offset: number;
        };
        Connection: {
            address: string;
            application: string;
            id: string;
            instances: number;
            node: string;
            sdk: string;
            since: string;
            users: string[];
        };
        Connections: {
            items: components["schemas"]["Connection"][];
            omitted: number;
            silent: string[];
        };
        ContentComparison: {
            compared_by: components["schemas"]["ComparedBy"];
            keys: components["schemas"]["KeyChange"][];
            line_ends?: components["schemas"]["LineEndChange"];
            more_keys: number;
            secrets: components["schemas"]["ContentSecrets"];
            syntax?: components["schemas"]["InvalidSyntax"];
        };
        ContentSecrets: {
            after: components["schemas"]["SecretRange"][];
            before: components["schemas"]["SecretRange"][];
        };
        Counts: {
            configs: number;
            connections: number;
            instances: number;
            services: number;
            subscriptions: number;
        };
        DatabaseKeys: {
            db: number;
            keys: number;
        };
        DeadNode: {
            node: string;
        };
        DeletedConfig: {
            data_id: string;
            deleted_at: string;
            group: string;
            namespace: string;
            revision: number;
        };
        DeletedConfigList: {
            count: number;
            items: components["schemas"]["DeletedConfig"][];
            offset: number;
        };
        Delivery: {
            behind: number;
            listeners: number;
            superseded: boolean;
        };
        DeviceLogin: {
            device_code: string;
            expires_in_s: number;
            interval_s: number;
            url: string;
            user_code: string;
        };
        DeviceResult: {
            login?: components["schemas"]["Token"];
            slow_down: boolean;
        };
        Disk: {
            kept: boolean;
            low: boolean;
        };
        Doubt: "reconnecting" | "moving" | "node-ended" | "node-silent" | "clients-lost";
        DrainEvent: components["schemas"]["DrainingSubscriber"] | components["schemas"]["Settling"] | components["schemas"]["DrainResult"];
        DrainResult: {
            behind: string[];
            confirmed: number;
            drained: boolean;
            gone: number;
            pending: number;
            unlisted: number;
        };
        DrainState: "confirmed" | "pending" | "polls" | "gone" | "reconnected";
        DrainedInstance: {
            cluster: string;
            group: string;
            ip: string;
            keep: boolean;
            namespace: string;
            port: number;
            present: boolean;
            service: string;
        };
        DrainedInstanceList: {
            count: number;
            items: components["schemas"]["DrainedInstance"][];
            offset: number;
        };
        DrainingSubscriber: {
            address: string;
            application: string;
            connection: string;
            node: string;
            sdk: string;
            state: components["schemas"]["DrainState"];
        };
        Event: {
            at: string;
            cause: string;
            caused_by?: components["schemas"]["EventId"];
            id: string;
            kind: string;
            node: string;
            subject: string;
            trigger: components["schemas"]["Trigger"];
            values: {
                [key: string]: unknown;
            };
            what: string;
        };
        EventGap: {
            id: "events-dropped";
            values: components["schemas"]["EventGapEventsDropped"];
        } | {
            id: "node-restarted";
            values: components["schemas"]["EventGapNodeRestarted"];
        } | {
            id: "nodes-silent";
            values: components["schemas"]["EventGapNodesSilent"];
        } | {
            id: "no-event";
            values: components["schemas"]["EventGapNoEvent"];
        };
        EventGapEventsDropped: {
            count: number;
        };
        EventGapNoEvent: {
            node: string;
        };
        EventGapNodeRestarted: {
            at: string;
            node: string;
        };
        EventGapNodesSilent: {
            silent: string[];
        };
        EventId: {
            id: string;
            node: string;
        };
        ExistsIn: "source" | "target" | "both";
        Explanation: {
            also: components["schemas"]["Finding"][];
            cause: components["schemas"]["Finding"];
            dropped: number;
            events: components["schemas"]["Event"][];
            exists: boolean;
            node: string;
            nodes?: components["schemas"]["NodeState"][];
            sentence: string;
            silent: string[];
            subject: string;
        };
        Finding: {
            advice?: components["schemas"]["Advice"];
            commands?: string[];
        } & (components["schemas"]["ListedCause"] | components["schemas"]["MissingCause"] | components["schemas"]["CallerCause"] | components["schemas"]["ConfigCause"] | components["schemas"]["LockCause"] | components["schemas"]["SlotCause"] | components["schemas"]["EventGap"]);
        Grant: {
            key: string;
            token: number;
            ttl_ms: number;
        };
        GrayLabels: {
            expression: string;
            priority: number;
        };
        GrayListeners: {
            listeners: number;
            name: string;
        };
        GraySummary: {
            data_id: string;
            group: string;
            has_config: boolean;
            modified_at: string;
            modified_by: string;
            name: string;
            namespace: string;
            revision: number;
        };
        GraySummaryList: {
            count: number;
            items: components["schemas"]["GraySummary"][];
            offset: number;
        };
        GrayVersion: {
            app: string;
            behind?: number;
            bytes: number;
            content: string;
            created_at: string;
            data_id: string;
            description: string;
            encrypted_data_key?: string;
            group: string;
            ips: string[];
            labels?: components["schemas"]["GrayLabels"];
            listeners?: number;
            md5: string;
            modified_at: string;
            modified_by: string;
            name: string;
            namespace: string;
            own_keys?: string[];
            revision: number;
            tags: string;
            type: string;
        };
        GrayVersionList: {
            count: number;
            items: components["schemas"]["GrayVersion"][];
            offset: number;
        };
        Health: {
            checks?: components["schemas"]["CheckLine"][];
            reason?: string;
            state: string;
        };
        History: {
            dropped: number;
            events: components["schemas"]["Event"][];
            silent: string[];
            subject: string;
        };
        HotKey: {
            db?: number;
            key: string;
            samples: number;
            slot: number;
            store: string;
            store_samples: number;
        };
        HotKeys: {
            keys: components["schemas"]["HotKey"][];
            samples: number;
            silent?: string[];
        };
        ImportResult: {
            failed: components["schemas"]["UnpublishedConfig"][];
            published: number;
            skipped: components["schemas"]["UnpublishedConfig"][];
            unchanged: number;
            unrecognized: string[];
        };
        Instance: {
            cluster: string;
            enabled: boolean;
            ephemeral: boolean;
            fallback?: boolean;
            healthy: boolean;
            ip: string;
            metadata: {
                [key: string]: string;
            };
            port: number;
            weight: number;
        };
        InstanceMatch: {
            cluster: string;
            enabled: boolean;
            ephemeral: boolean;
            fallback?: boolean;
            group: string;
            healthy: boolean;
            ip: string;
            matched_keys: string[];
            metadata: {
                [key: string]: string;
            };
            namespace: string;
            port: number;
            secrets?: {
                [key: string]: components["schemas"]["SecretRange"][];
            };
            service: string;
            weight: number;
        };
        InstanceMatchList: {
            count: number;
            items: components["schemas"]["InstanceMatch"][];
            offset: number;
        };
        InvalidSyntax: {
            column: number;
            data_id: string;
            format: string;
            group: string;
            line: number;
            namespace: string;
            reason: string;
        };
        JoinToken: {
            expires_at: string;
            id: string;
            reusable: boolean;
            used_by?: string;
        };
        KeyAmount: {
            bytes: number;
            keys: number;
        };
        KeyChange: {
            after?: string;
            after_secrets?: components["schemas"]["SecretRange"][];
            before?: string;
            before_secrets?: components["schemas"]["SecretRange"][];
            key: string;
            kind: "added" | "changed" | "removed";
            own?: boolean;
            secret?: boolean;
        };
        KeyPrefix: {
            bytes: number;
            db: number;
            keys: number;
            prefix: string;
        };
        LargeKey: {
            bytes: number;
            db: number;
            key: string;
            length: number;
            type: string;
        };
        Leadership: {
            node: string;
        };
        LineEndChange: {
            after: components["schemas"]["LineEnds"];
            before: components["schemas"]["LineEnds"];
        };
        LineEnds: "lf" | "crlf" | "cr" | "mixed";
        ListedCause: {
            id: "listed";
            values: components["schemas"]["ListedCauseListed"];
        } | {
            id: "still-listed";
            values: components["schemas"]["ListedCauseStillListed"];
        } | {
            id: "listed-unexplained";
            values: components["schemas"]["ListedCauseListedUnexplained"];
        } | {
            id: "owner-unreachable";
            values: components["schemas"]["ListedCauseOwnerUnreachable"];
        } | {
            id: "preserved";
            values: components["schemas"]["ListedCausePreserved"];
        } | {
            id: "listed-as-fallback";
            values: components["schemas"]["ListedCauseListedAsFallback"];
        } | {
            id: "beat-missed";
            values: components["schemas"]["ListedCauseBeatMissed"];
        } | {
            id: "check-failed";
            values: components["schemas"]["ListedCauseCheckFailed"];
        } | {
            id: "unhealthy";
            values: components["schemas"]["ListedCauseUnhealthy"];
        } | {
            id: "protected";
            values: components["schemas"]["ListedCauseProtected"];
        } | {
            id: "disabled";
            values: components["schemas"]["ListedCauseDisabled"];
        } | {
            id: "weight-zero";
            values: components["schemas"]["ListedCauseWeightZero"];
        } | {
            id: "copied";
            values: components["schemas"]["ListedCauseCopied"];
        };
        ListedCauseBeatMissed: {
            since: string;
        };
        ListedCauseCheckFailed: {
            since: string;
        };
        ListedCauseCopied: {
            source: string;
        };
        ListedCauseDisabled: Record<string, never>;
        ListedCauseListed: {
            by: components["schemas"]["Trigger"];
            since: string;
        };
        ListedCauseListedAsFallback: {
            doubt: components["schemas"]["Doubt"];
            until: string;
        };
        ListedCauseListedUnexplained: {
            gap: components["schemas"]["EventGap"];
        };
        ListedCauseOwnerUnreachable: {
            at: string;
        };
        ListedCausePreserved: {
            doubt: components["schemas"]["Doubt"];
            until: string;
        };
        ListedCauseProtected: {
            healthy: number;
            instances: number;
            protect_threshold: number;
        };
        ListedCauseStillListed: {
            by: components["schemas"]["Trigger"];
            registered_at: string;
        };
        ListedCauseUnhealthy: Record<string, never>;
        ListedCauseWeightZero: Record<string, never>;
        ListenerCount: {
            behind: number;
            data_id: string;
            gray: components["schemas"]["GrayListeners"][];
            group: string;
            listeners: number;
            namespace: string;
        };
        ListenerCounts: {
            items: components["schemas"]["ListenerCount"][];
            silent: string[];
        };
        Load: {
            config_writes: number[];
            from: string;
            pushes: number[];
            registrations: number[];
            requests: number[];
            silent: string[];
            step_s: number;
        };
        Lock: {
            granted_at: string;
            key: string;
            owner: string;
            renewed_at: string;
            token: number;
            ttl_ms: number;
            waiters: number;
        };
        LockCause: {
            id: "held";
            values: components["schemas"]["LockCauseHeld"];
        } | {
            id: "granted";
            values: components["schemas"]["LockCauseGranted"];
        } | {
            id: "released";
            values: components["schemas"]["LockCauseReleased"];
        } | {
            id: "lease-expired";
            values: components["schemas"]["LockCauseLeaseExpired"];
        } | {
            id: "lease-disconnected";
            values: components["schemas"]["LockCauseLeaseDisconnected"];
        } | {
            id: "lease-undelivered";
            values: components["schemas"]["LockCauseLeaseUndelivered"];
        };
        LockCauseGranted: {
            at: string;
            owner: string;
            token: number;
        };
        LockCauseHeld: {
            owner: string;
            renewed_at: string;
            since: string;
            token: number;
            ttl_ms: number;
            waiters: number;
        };
        LockCauseLeaseDisconnected: {
            at: string;
            owner?: string;
            token: number;
        };
        LockCauseLeaseExpired: {
            at: string;
            owner?: string;
            token: number;
        };
        LockCauseLeaseUndelivered: {
            at: string;
            owner?: string;
            token: number;
        };
        LockCauseReleased: {
            at: string;
            owner?: string;
            token: number;
        };
        LockList: {
            count: number;
            items: components["schemas"]["Lock"][];
            offset: number;
        };
        LostEvents: {
            since: string;
        };
        MatchedLine: {
            clipped: boolean;
            line: number;
            parents: string[];
            secrets?: components["schemas"]["SecretRange"][];
            text: string;
        };
        Me: {
            admin: boolean;
            locks: components["schemas"]["AccessLevel"];
            login_required: boolean;
            namespaces: components["schemas"]["NamespaceAccess"][];
            permissions: components["schemas"]["Permission"][];
            provider?: string;
            server: components["schemas"]["AccessLevel"];
            sso?: boolean;
            user?: string;
        };
        Member: {
            api: string | null;
            broken_links?: string[];
            cache?: boolean;
            clients?: number;
            id: string;
            lag_ms?: number;
            leader: boolean;
            linked: boolean;
            log_behind?: number;
            never_votes?: boolean;
            node: string;
            peer: string | null;
            role: "voter" | "learner" | "none";
            round_trip_us?: number;
            self: boolean;
            started_at: string | null;
            state: "alive" | "suspect" | "down" | "left";
            streams?: number;
            subscriptions?: number;
            version?: string;
        };
        MissingCause: {
            id: "kept-as-fallback";
            values: components["schemas"]["MissingCauseKeptAsFallback"];
        } | {
            id: "deregistered";
            values: components["schemas"]["MissingCauseDeregistered"];
        } | {
            id: "registration-refused";
            values: components["schemas"]["MissingCauseRegistrationRefused"];
        } | {
            id: "connection-closed";
            values: components["schemas"]["MissingCauseConnectionClosed"];
        } | {
            id: "beat-lost";
            values: components["schemas"]["MissingCauseBeatLost"];
        } | {
            id: "owner-down";
            values: components["schemas"]["MissingCauseOwnerDown"];
        } | {
            id: "link-cut";
            values: components["schemas"]["MissingCauseLinkCut"];
        } | {
            id: "not-received";
            values: components["schemas"]["MissingCauseNotReceived"];
        } | {
            id: "other-cluster";
            values: components["schemas"]["MissingCauseOtherCluster"];
        } | {
            id: "other-group";
            values: components["schemas"]["MissingCauseOtherGroup"];
        } | {
            id: "other-namespace";
            values: components["schemas"]["MissingCauseOtherNamespace"];
        } | {
            id: "client-gone";
            values: components["schemas"]["MissingCauseClientGone"];
        } | {
            id: "removal-forgotten";
            values: components["schemas"]["MissingCauseRemovalForgotten"];
        } | {
            id: "removal-unknown";
            values: components["schemas"]["MissingCauseRemovalUnknown"];
        } | {
            id: "service-unknown";
            values: components["schemas"]["MissingCauseServiceUnknown"];
        } | {
            id: "list-shrank";
            values: components["schemas"]["MissingCauseListShrank"];
        };
        MissingCauseBeatLost: {
            at: string;
        };
        MissingCauseClientGone: {
            by: components["schemas"]["Trigger"];
            closed_at: string;
            reason: string;
            registered_at: string;
        };
        MissingCauseConnectionClosed: {
            at: string;
            reason?: string;
        };
        MissingCauseDeregistered: {
            at: string;
            by: components["schemas"]["Trigger"];
        };
        MissingCauseKeptAsFallback: {
            doubt: components["schemas"]["Doubt"];
            until: string;
        };
        MissingCauseLinkCut: {
            at: string;
            node: string;
            silent: string[];
        };
        MissingCauseListShrank: {
            after: number;
            at: string;
            before: number;
            node: string;
        };
        MissingCauseNotReceived: {
            by: components["schemas"]["Trigger"];
            listed_by: string[];
            registered_at: string;
        };
        MissingCauseOtherCluster: {
            cluster: string;
        };
        MissingCauseOtherGroup: {
            cluster: string;
            group: string;
        };
        MissingCauseOtherNamespace: {
            cluster: string;
            group: string;
            namespace: string;
        };
        MissingCauseOwnerDown: {
            at: string;
            hidden: boolean;
            silent?: string[];
        };
        MissingCauseRegistrationRefused: {
            at: string;
            reason: string;
        };
        MissingCauseRemovalForgotten: {
            by: components["schemas"]["Trigger"];
            node: string;
            registered_at: string;
            started_at: string;
        };
        MissingCauseRemovalUnknown: {
            by: components["schemas"]["Trigger"];
            registered_at: string;
        };
        MissingCauseServiceUnknown: Record<string, never>;
        MovingKeys: {
            amount: components["schemas"]["KeyAmount"];
            index: number;
            target: boolean;
        };
        Namespace: {
            consistency?: string;
            description: string;
            etag: string;
            id: string;
            implicit?: boolean;
            name: string;
            protected?: boolean;
        };
        NamespaceAccess: {
            configs: components["schemas"]["AccessLevel"];
            id: string;
            name: string;
            services: components["schemas"]["AccessLevel"];
        };
        NamespaceComparison: {
            count: number;
            equal: number;
            folded: number;
            forbidden: number;
            items: components["schemas"]["ConfigDifference"][];
            offset: number;
        };
        NamespaceList: {
            count: number;
            items: components["schemas"]["Namespace"][];
            offset: number;
        };
        NewApiToken: {
            expires_at?: string;
            name: string;
            token: string;
        };
        NewJoinToken: {
            expires_at: string;
            join: string | null;
            token: string;
        };
        NoFailover: "majority-missing" | "replica-missing" | "replicas-unable" | "replica-outdated";
        NodeAgreement: {
            differed: components["schemas"]["Span"][];
            known_since?: string;
            node: string;
        };
        NodeClients: {
            clients: number;
            connections: number;
            node: string;
            serves: boolean;
        };
        NodeList: {
            contains?: boolean;
            node: string;
            restarted?: boolean;
            version: number;
        };
        NodeRedundancy: {
            node: string;
            serving: boolean;
            shards: number[];
            unlinked?: string[];
        };
        NodeState: {
            cause: components["schemas"]["Cause"];
            healthy?: boolean;
            lists: boolean;
            node: string;
        };
        Obstacle: {
            code: components["schemas"]["ObstacleCode"];
            why: string;
        };
        ObstacleCode: "no_keys" | "encrypted" | "unreadable" | "not_editable";
        OidcLogin: {
            secret: string;
            url: string;
        };
        OkToStop: {
            ok: boolean;
            pauses?: string[];
            reasons: string[];
        };
        PairAgreement: {
            differed: components["schemas"]["Span"][];
            nodes: [
                string,
                string
            ];
        };
        PastOperation: "insert" | "update" | "delete";
        Permission: {
            action: string;
            resource: string;
        };
        Perspective: {
            applied_index: number;
            commit_index: number;
            connections: number;
            members: components["schemas"]["Member"][];
            memory_bytes?: number;
            node: string;
        };
        Perspectives: {
            nodes: components["schemas"]["Perspective"][];
            silent: string[];
        };
        PlannedChange: {
            app?: string;
            cas_md5?: string;
            cas_own_keys?: string[];
            content?: string;
            data_id: string;
            description?: string;
            encrypted_data_key?: string;
            group?: string;
            namespace?: string;
            own_keys?: string[];
            remove?: boolean;
            tags?: string;
            type?: string;
        };
        PlannedMove: {
            clients: number;
            from: string;
            to: string;
        };
        Problem: {
            code: string;
            conflicts?: components["schemas"]["UnpublishedConfig"][];
            next: string;
            oldest?: string;
            status: number;
            syntax?: components["schemas"]["InvalidSyntax"];
            title: string;
            type: string;
            what: string;
            where: string;
            why: string;
        };
        PromotedConfig: {
            data_id: string;
            encrypted: boolean;
            group: string;
            keys: components["schemas"]["PromotedKey"][];
            obstacle?: components["schemas"]["Obstacle"];
            source: string;
            syntax?: components["schemas"]["InvalidSyntax"];
            target?: string;
            target_md5?: string;
            whole: boolean;
        };
        PromotedKey: {
            after?: string;
            after_secrets?: components["schemas"]["SecretRange"][];
            before?: string;
            before_secrets?: components["schemas"]["SecretRange"][];
            key: string;
            kind: "added" | "changed" | "removed";
            marks: boolean;
            own?: boolean;
            secret?: boolean;
            selected: boolean;
        };
        PromotionCause: "first" | "failover" | "handover" | "loss";
        PromotionPlan: {
            changes: components["schemas"]["PlannedChange"][];
            configs: components["schemas"]["PromotedConfig"][];
            needs_choice: boolean;
            remark?: string;
        };
        ProvidedInstance: {
            application?: string;
            cluster: string;
            connection?: string;
            enabled: boolean;
            ephemeral: boolean;
            fallback?: boolean;
            healthy: boolean;
            ip: string;
            last_beat_at?: string;
            listed_by: string[];
            metadata: {
                [key: string]: string;
            };
            owner?: string;
            port: number;
            sdk?: string;
            since?: string;
            user?: string;
            weight: number;
        };
        ProvidedInstances: {
            items: components["schemas"]["ProvidedInstance"][];
            silent: string[];
        };
        PurgeResult: {
            exists: boolean;
            purged: number;
        };
        Raft: {
            applied_index: number;
            commit_index: number;
            leader: string | null;
            term: number;
            voters: string[];
        };
        RebalanceResult: {
            asked: number;
            moves: components["schemas"]["PlannedMove"][];
            nodes: components["schemas"]["NodeClients"][];
            silent: string[];
        };
        Redundancy: {
            nodes: components["schemas"]["NodeRedundancy"][];
            silent: string[];
        };
        RefusedTopic: {
            problem: components["schemas"]["Problem"];
            topic: string;
        };
        RegistrationResult: {
            expires_after_ms?: number;
        };
        Registrations: {
            items: components["schemas"]["UserInstance"][];
            omitted: number;
            silent: string[];
        };
        Reload: {
            applied: string[];
            need_restart: string[];
        };
        Repair: {
            node: string;
        };
        RequestedChange: {
            after?: components["schemas"]["RequestedVersion"];
            base_revision?: number;
            before?: components["schemas"]["RequestedVersion"];
            data_id: string;
            delivery?: components["schemas"]["Delivery"];
            effect?: components["schemas"]["ChangeEffect"];
            group: string;
            outdated: boolean;
            secrets: components["schemas"]["ContentSecrets"];
        };
        RequestedRollout: {
            guard?: components["schemas"]["RolloutGuard"];
            interval_ms: number;
            steps: number[];
        };
        RequestedVersion: {
            attributes: {
                [key: string]: string;
            };
            content: string;
            md5: string;
            own_keys?: string[];
        };
        ReviewDecision: {
            at: string;
            comment: string;
            revision: number;
            user: string;
        };
        RevocationResult: {
            changed: boolean;
            unconfirmed?: string[];
        };
        Role: {
            etag: string;
            name: string;
            permissions: components["schemas"]["Permission"][];
            users: string[];
        };
        RoleList: {
            count: number;
            items: components["schemas"]["Role"][];
            offset: number;
        };
        Rollout: {
            changed_at: string;
            changed_by: string;
            data_id: string;
            group: string;
            guard?: components["schemas"]["RolloutGuard"];
            interval_ms: number;
            md5: string;
            namespace: string;
            next_at?: string;
            percent: number;
            revision: number;
            started_at: string;
            started_by: string;
            state: components["schemas"]["RolloutState"];
            steps: number[];
            unhealthy?: string[];
        };
        RolloutChange: "started" | "published" | "rolled-back";
        RolloutGuard: {
            max_unhealthy: number;
            service: string;
        };
        RolloutState: "pending" | "running" | "published" | "guard-failed" | "stopped" | "replaced";
        SecretRange: {
            end: number;
            start: number;
        };
        Service: {
            changed_at: string;
            etag: string;
            group: string;
            instances: components["schemas"]["Instance"][];
            metadata?: {
                [key: string]: string;
            };
            name: string;
            namespace: string;
            protect_threshold: number;
            protected?: boolean;
            version: number;
        };
        ServiceCursor: {
            group: string;
            namespace: string;
            service: string;
        };
        ServiceDifference: {
            group: string;
            instances: number;
            namespace: string;
            node: string;
            places: string[];
            service: string;
        };
        ServiceList: {
            count: number;
            items: components["schemas"]["ServiceSummary"][];
            more_differences?: boolean;
            offset: number;
            silent?: string[];
            states: components["schemas"]["ServiceStates"];
        };
        ServiceName: {
            group: string;
            name: string;
            namespace: string;
        };
        ServiceStates: {
            all: number;
            empty: number;
            not_serving: number;
            unhealthy: number;
        };
        ServiceSummary: {
            callers: number;
            changed_at: string;
            differs_on?: string[];
            group: string;
            healthy: number;
            instances: number;
            name: string;
            namespace: string;
            serving?: number;
            version: number;
        };
        ServicesVersion: {
            version: number;
        };
        Settling: {
            until: string;
        };
        ShardChange: {
            epoch: number;
            shard: number;
            to?: string;
        };
        ShardLosses: {
            done: boolean;
            epoch: number;
            unacknowledged: number;
        };
        ShardPrimary: {
            cause: components["schemas"]["PromotionCause"];
            former?: string;
            since: string;
            store: string;
        };
        ShardReplica: {
            in_sync: boolean;
            lag_bytes?: number;
            store: string;
            up: boolean;
        };
        ShardState: "ok" | "suspect" | "failed";
        SlotCause: {
            id: "slot-owned";
            values: components["schemas"]["SlotCauseSlotOwned"];
        } | {
            id: "slot-unassigned";
            values: components["schemas"]["SlotCauseSlotUnassigned"];
        } | {
            id: "slot-migrating";
            values: components["schemas"]["SlotCauseSlotMigrating"];
        } | {
            id: "owner-silent";
            values: components["schemas"]["SlotCauseOwnerSilent"];
        } | {
            id: "cluster-down";
            values: components["schemas"]["SlotCauseClusterDown"];
        } | {
            id: "lease-missing";
            values: components["schemas"]["SlotCauseLeaseMissing"];
        } | {
            id: "store-loading";
            values: components["schemas"]["SlotCauseStoreLoading"];
        } | {
            id: "disk-failing";
            values: components["schemas"]["SlotCauseDiskFailing"];
        } | {
            id: "memory-full";
            values: components["schemas"]["SlotCauseMemoryFull"];
        } | {
            id: "store-follows";
            values: components["schemas"]["SlotCauseStoreFollows"];
        } | {
            id: "writes-paused";
            values: components["schemas"]["SlotCauseWritesPaused"];
        } | {
            id: "shard-missing";
            values: components["schemas"]["SlotCauseShardMissing"];
        } | {
            id: "primary-reported";
            values: components["schemas"]["SlotCausePrimaryReported"];
        } | {
            id: "lease-unconfirmed";
            values: components["schemas"]["SlotCauseLeaseUnconfirmed"];
        } | {
            id: "replicas-missing";
            values: components["schemas"]["SlotCauseReplicasMissing"];
        } | {
            id: "slot-moved";
            values: components["schemas"]["SlotCauseSlotMoved"];
        } | {
            id: "slot-moving";
            values: components["schemas"]["SlotCauseSlotMoving"];
        } | {
            id: "moves-forgotten";
            values: components["schemas"]["SlotCauseMovesForgotten"];
        };
        SlotCauseClusterDown: {
            unassigned: number;
            unreachable: number;
        };
        SlotCauseDiskFailing: {
            reason: string;
        };
        SlotCauseLeaseMissing: Record<string, never>;
        SlotCauseLeaseUnconfirmed: Record<string, never>;
        SlotCauseMemoryFull: {
            bytes_max: number;
            eviction: string;
        };
        SlotCauseMovesForgotten: {
            before: number;
        };
        SlotCauseOwnerSilent: {
            failed: boolean;
            no_failover?: components["schemas"]["NoFailover"];
        };
        SlotCausePrimaryReported: {
            failed: boolean;
            reported_by: string[];
            shard: number;
            voters: number;
            waits_for: string[];
        };
        SlotCauseReplicasMissing: Record<string, never>;
        SlotCauseShardMissing: Record<string, never>;
        SlotCauseSlotMigrating: {
            to: string;
        };
        SlotCauseSlotMoved: {
            entry: number;
            from: number;
            purpose: string;
            reason: string;
        };
        SlotCauseSlotMoving: {
            entry: number;
            purpose: string;
            reason: string;
            to: number;
        };
        SlotCauseSlotOwned: {
            address: string;
            entry?: number;
            epoch?: number;
            origin: components["schemas"]["SlotOrigin"];
            previous?: string;
            seen_by?: string;
            shard?: number;
            since: string;
            store: string;
        };
        SlotCauseSlotUnassigned: Record<string, never>;
        SlotCauseStoreFollows: {
            primary: string;
        };
        SlotCauseStoreLoading: Record<string, never>;
        SlotCauseWritesPaused: Record<string, never>;
        SlotKeys: {
            keys: number;
            slot: number;
            store: string;
        };
        SlotMove: {
            cancelled?: string;
            copied?: components["schemas"]["KeyAmount"];
            ended?: string;
            from: number;
            index: number;
            purpose: "fill" | "empty" | "memory" | "load" | "operator";
            slots: [
                number,
                number
            ][];
            to: number;
            total?: components["schemas"]["KeyAmount"];
        };
        SlotOrigin: "start" | "assignment" | "failover" | "manual-failover" | "migration" | "claim" | "handover" | "loss";
        SlotRange: {
            from: number;
            node?: string;
            store: string;
            to: number;
        };
        Span: {
            from: string;
            to?: string;
        };
        Status: {
            auth: boolean;
            cluster: components["schemas"]["Cluster"];
            counts: components["schemas"]["Counts"];
            disk: components["schemas"]["Disk"];
            health: "starting" | "serving" | "lagging" | "no-quorum" | "stopping";
            listen: {
                [key: string]: string;
            };
            node: string;
            raft: components["schemas"]["Raft"];
            state: "starting" | "ready" | "draining";
            unreachable: string[];
            uptime_s: number;
            version: string;
        };
        StoreHealth: "ok" | "unknown" | "suspect" | "failed";
        StoreMemory: {
            memory_bytes: number;
            memory_bytes_max: number;
            store: string;
        };
        StoreNumbers: {
            cluster_down: boolean;
            databases?: components["schemas"]["DatabaseKeys"][];
            disk_problem?: string;
            eviction?: string;
            full_percent?: number;
            ignored_files?: string[];
            keys: number;
            lag_bytes?: {
                [key: string]: number;
            };
            lease_ms?: number;
            link_failure?: string;
            link_up?: boolean;
            memory_bytes: number;
            memory_bytes_max?: number;
            moving?: components["schemas"]["MovingKeys"];
            offset: number;
            out_of_memory?: boolean;
            slow_writer?: string;
        };
        StoreRole: "primary" | "replica" | "spare";
        Subscriber: {
            address: string;
            application: string;
            by: "connection" | "udp" | "watch";
            connection: string;
            current: boolean;
            node: string;
            sdk: string;
            version: number;
        };
        SubscriberCounts: {
            counts: number[];
            silent: string[];
        };
        Subscribers: {
            count: number;
            items: components["schemas"]["Subscriber"][];
            lists: components["schemas"]["NodeList"][];
            silent: string[];
        };
        Token: {
            expires_at: string;
            token: string;
            username: string;
        };
        TopicEvent: components["schemas"]["Status"] | components["schemas"]["Agreement"] | components["schemas"]["Perspectives"] | components["schemas"]["Namespace"][] | components["schemas"]["ServicesVersion"] | components["schemas"]["Service"] | components["schemas"]["Config"] | components["schemas"]["ConfigName"] | components["schemas"]["Event"] | components["schemas"]["LostEvents"] | components["schemas"]["RefusedTopic"] | components["schemas"]["Problem"];
        Trigger: {
            connection: string;
            kind: "connection";
        } | {
            from: string;
            kind: "message";
        } | {
            kind: "deadline";
        } | {
            kind: "start";
        } | {
            index: number;
            kind: "log-entry";
        };
        UnpublishedConfig: {
            data_id: string;
            group: string;
            reason: string;
        };
        User: {
            etag: string;
            name: string;
            password_fingerprint: string;
            provider?: string;
            roles: string[];
        };
        UserInstance: {
            connection?: string;
            group: string;
            ip: string;
            namespace: string;
            port: number;
            service: string;
            users: string[];
        };
        UserList: {
            count: number;
            items: components["schemas"]["User"][];
            offset: number;
        };
        Verification: {
            answered: string[];
            differences: components["schemas"]["ServiceDifference"][];
            more_differences: boolean;
            next?: components["schemas"]["ServiceCursor"];
            services: number;
            silent: string[];
        };
        Warning: {
            command: string;
            kind: components["schemas"]["WarningKind"];
            nodes?: string[];
            service?: components["schemas"]["ServiceName"];
            text: string;
            values?: {
                [key: string]: string;
            };
        };
        WarningKind: "address-wrong" | "backup-behind" | "cache-anonymous" | "cache-blocked" | "cache-disk-failing" | "cache-down" | "cache-file-ignored" | "cache-full" | "cache-loading" | "cache-on-one-node" | "cache-settings-differ" | "cache-shared" | "cache-silent" | "certificate-expired" | "certificate-expiring" | "clients-lost" | "clock-wrong" | "configs-unencrypted" | "configs-unknown" | "data-loss" | "disk-filling" | "disk-full" | "eviction-differs" | "hot-slot" | "import-remains" | "instances-unreachable" | "join-ignored" | "join-missing" | "key-refused" | "large-packets-lost" | "lease-missing" | "limit-filling" | "link-down" | "member-expected" | "move-postponed" | "no-answer" | "no-failover" | "no-leader" | "node-down" | "node-isolated" | "node-lagging" | "node-starting" | "other-cluster" | "other-engine" | "owner-down" | "peer-certificate-expired" | "primaries-on-one-node" | "provider-down" | "registry-differs" | "replica-link-down" | "replica-missing" | "replicas-lacking" | "self-preservation" | "service-disabled" | "service-unhealthy" | "shard-down" | "shard-in-one-zone" | "shard-read-only" | "slots-unassigned" | "spare-stores" | "store-damaged" | "store-down" | "tables-damaged" | "too-few-nodes" | "two-voters" | "upgrade-pending" | "voters-in-one-zone" | "voters-on-one-host" | "webhook-dropped" | "webhook-failing" | "webhook-inactive" | string;
        Warnings: {
            items: components["schemas"]["Warning"][];
            silent: string[];
        };
        Webhook: {
            active: boolean;
            dropped: number;
            failure?: string;
            name: string;
            pending: number;
        };
        Webhooks: {
            items: components["schemas"]["Webhook"][];
            silent: string[];
        };
        WriteResult: {
            changed: boolean;
            revision?: number;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type AccessLevel = components['schemas']['AccessLevel'];
export type AccessRevision = components['schemas']['AccessRevision'];
export type Advice = components['schemas']['Advice'];
export type Agreement = components['schemas']['Agreement'];
export type AnonymousClient = components['schemas']['AnonymousClient'];
export type AnonymousClients = components['schemas']['AnonymousClients'];
export type ApiToken = components['schemas']['ApiToken'];
export type ApiTokenList = components['schemas']['ApiTokenList'];
export type AuditRecord = components['schemas']['AuditRecord'];
export type AuditRecords = components['schemas']['AuditRecords'];
export type BackupPosition = components['schemas']['BackupPosition'];
export type BeatResult = components['schemas']['BeatResult'];
export type Cache = components['schemas']['Cache'];
export type CacheActivity = components['schemas']['CacheActivity'];
export type CacheBatchResult = components['schemas']['CacheBatchResult'];
export type CacheCapacity = components['schemas']['CacheCapacity'];
export type CacheElement = components['schemas']['CacheElement'];
export type CacheExport = components['schemas']['CacheExport'];
export type CacheKey = components['schemas']['CacheKey'];
export type CacheKeyDetails = components['schemas']['CacheKeyDetails'];
export type CacheKeys = components['schemas']['CacheKeys'];
export type CacheList = components['schemas']['CacheList'];
export type CacheMemory = components['schemas']['CacheMemory'];
export type CacheOwner = components['schemas']['CacheOwner'];
export type CacheOwners = components['schemas']['CacheOwners'];
export type CachePlan = components['schemas']['CachePlan'];
export type CachePolicy = components['schemas']['CachePolicy'];
export type CacheShard = components['schemas']['CacheShard'];
export type CacheShards = components['schemas']['CacheShards'];
export type CacheSlots = components['schemas']['CacheSlots'];
export type CacheStatus = components['schemas']['CacheStatus'];
export type CacheStore = components['schemas']['CacheStore'];
export type CacheSwitch = components['schemas']['CacheSwitch'];
export type CacheSwitches = components['schemas']['CacheSwitches'];
export type CallerCause = components['schemas']['CallerCause'];
export type CallerCauseStaleSubscribers = components['schemas']['CallerCauseStaleSubscribers'];
export type Cause = components['schemas']['Cause'];
export type ChangeEffect = components['schemas']['ChangeEffect'];
export type ChangeRequest = components['schemas']['ChangeRequest'];
export type ChangeRequestState = components['schemas']['ChangeRequestState'];
export type ChangeRequestSummary = components['schemas']['ChangeRequestSummary'];
export type ChangeRequestSummaryList = components['schemas']['ChangeRequestSummaryList'];
export type ChangeSet = components['schemas']['ChangeSet'];
export type ChangeSetConfig = components['schemas']['ChangeSetConfig'];
export type ChangeSetDetails = components['schemas']['ChangeSetDetails'];
export type ChangeSets = components['schemas']['ChangeSets'];
export type CheckLine = components['schemas']['CheckLine'];
export type Cluster = components['schemas']['Cluster'];
export type ComparedBy = components['schemas']['ComparedBy'];
export type Config = components['schemas']['Config'];
export type ConfigCause = components['schemas']['ConfigCause'];
export type ConfigCausePublished = components['schemas']['ConfigCausePublished'];
export type ConfigCauseRemoved = components['schemas']['ConfigCauseRemoved'];
export type ConfigCauseWriteRefused = components['schemas']['ConfigCauseWriteRefused'];
export type ConfigChange = components['schemas']['ConfigChange'];
export type ConfigDifference = components['schemas']['ConfigDifference'];
export type ConfigHistory = components['schemas']['ConfigHistory'];
export type ConfigListener = components['schemas']['ConfigListener'];
export type ConfigListeners = components['schemas']['ConfigListeners'];
export type ConfigMatch = components['schemas']['ConfigMatch'];
export type ConfigMatchList = components['schemas']['ConfigMatchList'];
export type ConfigName = components['schemas']['ConfigName'];
export type ConfigPlan = components['schemas']['ConfigPlan'];
export type ConfigRetention = components['schemas']['ConfigRetention'];
export type ConfigSummary = components['schemas']['ConfigSummary'];
export type ConfigSummaryList = components['schemas']['ConfigSummaryList'];
export type Connection = components['schemas']['Connection'];
export type Connections = components['schemas']['Connections'];
export type ContentComparison = components['schemas']['ContentComparison'];
export type ContentSecrets = components['schemas']['ContentSecrets'];
export type Counts = components['schemas']['Counts'];
export type DatabaseKeys = components['schemas']['DatabaseKeys'];
export type DeadNode = components['schemas']['DeadNode'];
export type DeletedConfig = components['schemas']['DeletedConfig'];
export type DeletedConfigList = components['schemas']['DeletedConfigList'];
export type Delivery = components['schemas']['Delivery'];
export type DeviceLogin = components['schemas']['DeviceLogin'];
export type DeviceResult = components['schemas']['DeviceResult'];
export type Disk = components['schemas']['Disk'];
export type Doubt = components['schemas']['Doubt'];
export type DrainEvent = components['schemas']['DrainEvent'];
export type DrainResult = components['schemas']['DrainResult'];
export type DrainState = components['schemas']['DrainState'];
export type DrainedInstance = components['schemas']['DrainedInstance'];
export type DrainedInstanceList = components['schemas']['DrainedInstanceList'];
export type DrainingSubscriber = components['schemas']['DrainingSubscriber'];
export type Event = components['schemas']['Event'];
export type EventGap = components['schemas']['EventGap'];
export type EventGapEventsDropped = components['schemas']['EventGapEventsDropped'];
export type EventGapNoEvent = components['schemas']['EventGapNoEvent'];
export type EventGapNodeRestarted = components['schemas']['EventGapNodeRestarted'];
export type EventGapNodesSilent = components['schemas']['EventGapNodesSilent'];
export type EventId = components['schemas']['EventId'];
export type ExistsIn = components['schemas']['ExistsIn'];
export type Explanation = components['schemas']['Explanation'];
export type Finding = components['schemas']['Finding'];
export type Grant = components['schemas']['Grant'];
export type GrayLabels = components['schemas']['GrayLabels'];
export type GrayListeners = components['schemas']['GrayListeners'];
export type GraySummary = components['schemas']['GraySummary'];
export type GraySummaryList = components['schemas']['GraySummaryList'];
export type GrayVersion = components['schemas']['GrayVersion'];
export type GrayVersionList = components['schemas']['GrayVersionList'];
export type Health = components['schemas']['Health'];
export type History = components['schemas']['History'];
export type HotKey = components['schemas']['HotKey'];
export type HotKeys = components['schemas']['HotKeys'];
export type ImportResult = components['schemas']['ImportResult'];
export type Instance = components['schemas']['Instance'];
export type InstanceMatch = components['schemas']['InstanceMatch'];
export type InstanceMatchList = components['schemas']['InstanceMatchList'];
export type InvalidSyntax = components['schemas']['InvalidSyntax'];
export type JoinToken = components['schemas']['JoinToken'];
export type KeyAmount = components['schemas']['KeyAmount'];
export type KeyChange = components['schemas']['KeyChange'];
export type KeyPrefix = components['schemas']['KeyPrefix'];
export type LargeKey = components['schemas']['LargeKey'];
export type Leadership = components['schemas']['Leadership'];
export type LineEndChange = components['schemas']['LineEndChange'];
export type LineEnds = components['schemas']['LineEnds'];
export type ListedCause = components['schemas']['ListedCause'];
export type ListedCauseBeatMissed = components['schemas']['ListedCauseBeatMissed'];
export type ListedCauseCheckFailed = components['schemas']['ListedCauseCheckFailed'];
export type ListedCauseCopied = components['schemas']['ListedCauseCopied'];
export type ListedCauseDisabled = components['schemas']['ListedCauseDisabled'];
export type ListedCauseListed = components['schemas']['ListedCauseListed'];
export type ListedCauseListedAsFallback = components['schemas']['ListedCauseListedAsFallback'];
export type ListedCauseListedUnexplained = components['schemas']['ListedCauseListedUnexplained'];
export type ListedCauseOwnerUnreachable = components['schemas']['ListedCauseOwnerUnreachable'];
export type ListedCausePreserved = components['schemas']['ListedCausePreserved'];
export type ListedCauseProtected = components['schemas']['ListedCauseProtected'];
export type ListedCauseStillListed = components['schemas']['ListedCauseStillListed'];
export type ListedCauseUnhealthy = components['schemas']['ListedCauseUnhealthy'];
export type ListedCauseWeightZero = components['schemas']['ListedCauseWeightZero'];
export type ListenerCount = components['schemas']['ListenerCount'];
export type ListenerCounts = components['schemas']['ListenerCounts'];
export type Load = components['schemas']['Load'];
export type Lock = components['schemas']['Lock'];
export type LockCause = components['schemas']['LockCause'];
export type LockCauseGranted = components['schemas']['LockCauseGranted'];
export type LockCauseHeld = components['schemas']['LockCauseHeld'];
export type LockCauseLeaseDisconnected = components['schemas']['LockCauseLeaseDisconnected'];
export type LockCauseLeaseExpired = components['schemas']['LockCauseLeaseExpired'];
export type LockCauseLeaseUndelivered = components['schemas']['LockCauseLeaseUndelivered'];
export type LockCauseReleased = components['schemas']['LockCauseReleased'];
export type LockList = components['schemas']['LockList'];
export type LostEvents = components['schemas']['LostEvents'];
export type MatchedLine = components['schemas']['MatchedLine'];
export type Me = components['schemas']['Me'];
export type Member = components['schemas']['Member'];
export type MissingCause = components['schemas']['MissingCause'];
export type MissingCauseBeatLost = components['schemas']['MissingCauseBeatLost'];
export type MissingCauseClientGone = components['schemas']['MissingCauseClientGone'];
export type MissingCauseConnectionClosed = components['schemas']['MissingCauseConnectionClosed'];
export type MissingCauseDeregistered = components['schemas']['MissingCauseDeregistered'];
export type MissingCauseKeptAsFallback = components['schemas']['MissingCauseKeptAsFallback'];
export type MissingCauseLinkCut = components['schemas']['MissingCauseLinkCut'];
export type MissingCauseListShrank = components['schemas']['MissingCauseListShrank'];
export type MissingCauseNotReceived = components['schemas']['MissingCauseNotReceived'];
export type MissingCauseOtherCluster = components['schemas']['MissingCauseOtherCluster'];
export type MissingCauseOtherGroup = components['schemas']['MissingCauseOtherGroup'];
export type MissingCauseOtherNamespace = components['schemas']['MissingCauseOtherNamespace'];
export type MissingCauseOwnerDown = components['schemas']['MissingCauseOwnerDown'];
export type MissingCauseRegistrationRefused = components['schemas']['MissingCauseRegistrationRefused'];
export type MissingCauseRemovalForgotten = components['schemas']['MissingCauseRemovalForgotten'];
export type MissingCauseRemovalUnknown = components['schemas']['MissingCauseRemovalUnknown'];
export type MissingCauseServiceUnknown = components['schemas']['MissingCauseServiceUnknown'];
export type MovingKeys = components['schemas']['MovingKeys'];
export type Namespace = components['schemas']['Namespace'];
export type NamespaceAccess = components['schemas']['NamespaceAccess'];
export type NamespaceComparison = components['schemas']['NamespaceComparison'];
export type NamespaceList = components['schemas']['NamespaceList'];
export type NewApiToken = components['schemas']['NewApiToken'];
export type NewJoinToken = components['schemas']['NewJoinToken'];
export type NoFailover = components['schemas']['NoFailover'];
export type NodeAgreement = components['schemas']['NodeAgreement'];
export type NodeClients = components['schemas']['NodeClients'];
export type NodeList = components['schemas']['NodeList'];
export type NodeRedundancy = components['schemas']['NodeRedundancy'];
export type NodeState = components['schemas']['NodeState'];
export type Obstacle = components['schemas']['Obstacle'];
export type ObstacleCode = components['schemas']['ObstacleCode'];
export type OidcLogin = components['schemas']['OidcLogin'];
export type OkToStop = components['schemas']['OkToStop'];
export type PairAgreement = components['schemas']['PairAgreement'];
export type PastOperation = components['schemas']['PastOperation'];
export type Permission = components['schemas']['Permission'];
export type Perspective = components['schemas']['Perspective'];
export type Perspectives = components['schemas']['Perspectives'];
export type PlannedChange = components['schemas']['PlannedChange'];
export type PlannedMove = components['schemas']['PlannedMove'];
export type Problem = components['schemas']['Problem'];
export type PromotedConfig = components['schemas']['PromotedConfig'];
export type PromotedKey = components['schemas']['PromotedKey'];
export type PromotionCause = components['schemas']['PromotionCause'];
export type PromotionPlan = components['schemas']['PromotionPlan'];
export type ProvidedInstance = components['schemas']['ProvidedInstance'];
export type ProvidedInstances = components['schemas']['ProvidedInstances'];
export type PurgeResult = components['schemas']['PurgeResult'];
export type Raft = components['schemas']['Raft'];
export type RebalanceResult = components['schemas']['RebalanceResult'];
export type Redundancy = components['schemas']['Redundancy'];
export type RefusedTopic = components['schemas']['RefusedTopic'];
export type RegistrationResult = components['schemas']['RegistrationResult'];
export type Registrations = components['schemas']['Registrations'];
export type Reload = components['schemas']['Reload'];
export type Repair = components['schemas']['Repair'];
export type RequestedChange = components['schemas']['RequestedChange'];
export type RequestedRollout = components['schemas']['RequestedRollout'];
export type RequestedVersion = components['schemas']['RequestedVersion'];
export type ReviewDecision = components['schemas']['ReviewDecision'];
export type RevocationResult = components['schemas']['RevocationResult'];
export type Role = components['schemas']['Role'];
export type RoleList = components['schemas']['RoleList'];
export type Rollout = components['schemas']['Rollout'];
export type RolloutChange = components['schemas']['RolloutChange'];
export type RolloutGuard = components['schemas']['RolloutGuard'];
export type RolloutState = components['schemas']['RolloutState'];
export type SecretRange = components['schemas']['SecretRange'];
export type Service = components['schemas']['Service'];
export type ServiceCursor = components['schemas']['ServiceCursor'];
export type ServiceDifference = components['schemas']['ServiceDifference'];
export type ServiceList = components['schemas']['ServiceList'];
export type ServiceName = components['schemas']['ServiceName'];
export type ServiceStates = components['schemas']['ServiceStates'];
export type ServiceSummary = components['schemas']['ServiceSummary'];
export type ServicesVersion = components['schemas']['ServicesVersion'];
export type Settling = components['schemas']['Settling'];
export type ShardChange = components['schemas']['ShardChange'];
export type ShardLosses = components['schemas']['ShardLosses'];
export type ShardPrimary = components['schemas']['ShardPrimary'];
export type ShardReplica = components['schemas']['ShardReplica'];
export type ShardState = components['schemas']['ShardState'];
export type SlotCause = components['schemas']['SlotCause'];
export type SlotCauseClusterDown = components['schemas']['SlotCauseClusterDown'];
export type SlotCauseDiskFailing = components['schemas']['SlotCauseDiskFailing'];
export type SlotCauseLeaseMissing = components['schemas']['SlotCauseLeaseMissing'];
export type SlotCauseLeaseUnconfirmed = components['schemas']['SlotCauseLeaseUnconfirmed'];
export type SlotCauseMemoryFull = components['schemas']['SlotCauseMemoryFull'];
export type SlotCauseMovesForgotten = components['schemas']['SlotCauseMovesForgotten'];
export type SlotCauseOwnerSilent = components['schemas']['SlotCauseOwnerSilent'];
export type SlotCausePrimaryReported = components['schemas']['SlotCausePrimaryReported'];
export type SlotCauseReplicasMissing = components['schemas']['SlotCauseReplicasMissing'];
export type SlotCauseShardMissing = components['schemas']['SlotCauseShardMissing'];
export type SlotCauseSlotMigrating = components['schemas']['SlotCauseSlotMigrating'];
export type SlotCauseSlotMoved = components['schemas']['SlotCauseSlotMoved'];
export type SlotCauseSlotMoving = components['schemas']['SlotCauseSlotMoving'];
export type SlotCauseSlotOwned = components['schemas']['SlotCauseSlotOwned'];
export type SlotCauseSlotUnassigned = components['schemas']['SlotCauseSlotUnassigned'];
export type SlotCauseStoreFollows = components['schemas']['SlotCauseStoreFollows'];
export type SlotCauseStoreLoading = components['schemas']['SlotCauseStoreLoading'];
export type SlotCauseWritesPaused = components['schemas']['SlotCauseWritesPaused'];
export type SlotKeys = components['schemas']['SlotKeys'];
export type SlotMove = components['schemas']['SlotMove'];
export type SlotOrigin = components['schemas']['SlotOrigin'];
export type SlotRange = components['schemas']['SlotRange'];
export type Span = components['schemas']['Span'];
export type Status = components['schemas']['Status'];
export type StoreHealth = components['schemas']['StoreHealth'];
export type StoreMemory = components['schemas']['StoreMemory'];
export type StoreNumbers = components['schemas']['StoreNumbers'];
export type StoreRole = components['schemas']['StoreRole'];
export type Subscriber = components['schemas']['Subscriber'];
export type SubscriberCounts = components['schemas']['SubscriberCounts'];
export type Subscribers = components['schemas']['Subscribers'];
export type Token = components['schemas']['Token'];
export type TopicEvent = components['schemas']['TopicEvent'];
export type Trigger = components['schemas']['Trigger'];
export type UnpublishedConfig = components['schemas']['UnpublishedConfig'];
export type User = components['schemas']['User'];
export type UserInstance = components['schemas']['UserInstance'];
export type UserList = components['schemas']['UserList'];
export type Verification = components['schemas']['Verification'];
export type Warning = components['schemas']['Warning'];
export type WarningKind = components['schemas']['WarningKind'];
export type Warnings = components['schemas']['Warnings'];
export type Webhook = components['schemas']['Webhook'];
export type Webhooks = components['schemas']['Webhooks'];
export type WriteResult = components['schemas']['WriteResult'];
export type $defs = Record<string, never>;
export type operations = Record<string, never>;
