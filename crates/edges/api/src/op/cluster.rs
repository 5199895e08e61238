//! Operations on the cluster: its members, its leader, and the agreement of its nodes.

pub(crate) mod agreement;
pub(crate) mod backup;
pub(crate) mod declare_dead;
pub(crate) mod finalize_upgrade;
pub(crate) mod join_token;
pub(crate) mod leader_put;
pub(crate) mod load;
pub(crate) mod member_delete;
pub(crate) mod member_list;
pub(crate) mod ok_to_stop;
pub(crate) mod perspectives;
pub(crate) mod rebalance;
pub(crate) mod token_key;
pub(crate) mod verify;
pub(crate) mod warning_list;
pub(crate) mod webhooks;
