//! GET /v1/services/{name}/instances/{ip:port}: returns one instance. With `at=`, returns it as
//! this node listed it at this time.

use crate::{
    explanation::Arguments,
    names,
    op::service_right,
    operation::{HttpRequest, Plan, json},
    past,
    problem::Problem,
};
use access::Action;
use base::Consistency;
use edge::{HostPort, Views, ask::naming::EditInstances};
use naming::{Edit, Instance, InstanceAddress, ServiceKey, ServiceView};
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct InstanceKey {
    pub(crate) service: ServiceKey,
    pub(crate) ip: Arc<str>,
    pub(crate) port: u16,
    pub(crate) cluster: Arc<str>,
}

impl InstanceKey {
    /// Reads the service name and address from the path, and `namespace`, `group` and `cluster`
    /// from the query.
    pub(crate) fn parse(request: &mut HttpRequest) -> Result<Self, Problem> {
        let (name, address) = (request.segment(0).to_owned(), request.segment(1).to_owned());
        let service = request.params.service(&name)?;
        Self::of(service, &address, request.params.take("cluster").as_deref())
    }

    /// Reads `ip:port` and the cluster name.
    pub(crate) fn of(
        service: ServiceKey,
        address: &str,
        cluster: Option<&str>,
    ) -> Result<Self, Problem> {
        let (ip, port) = names::address(address)?;
        let cluster = names::cluster(cluster.unwrap_or(names::DEFAULT_CLUSTER))?;
        Ok(Self { service, ip, port, cluster })
    }

    /// Finds the instance in the newest view.
    pub(crate) fn find(&self, views: &dyn Views) -> Option<Arc<Instance>> {
        let view = views.service(&self.service)?;
        self.find_in(&view).map(Arc::clone)
    }

    /// Finds the instance in a view of its service.
    pub(crate) fn find_in<'a>(&self, view: &'a ServiceView) -> Option<&'a Arc<Instance>> {
        view.instances.iter().find(|instance| {
            instance.ip == self.ip
                && instance.port == self.port
                && instance.cluster_name == self.cluster
        })
    }

    /// Request to override properties of the instance.
    pub(crate) fn edit(&self, edit: Edit) -> EditInstances {
        let (ip, port) = (Arc::clone(&self.ip), self.port);
        let address = InstanceAddress { ip, port, cluster_name: Arc::clone(&self.cluster) };
        EditInstances { service: self.service.clone(), addresses: vec![address], edit }
    }

    pub(crate) fn not_found(&self) -> Problem {
        let address = HostPort { host: self.ip.to_string(), port: self.port }.to_string();
        Problem::not_found(
            format!(
                "{} has no instance {}:{} in cluster {}",
                self.service, self.ip, self.port, self.cluster
            ),
            Arguments::of_instance(&self.service, &address).advice_for_missing_instance(),
        )
    }
}

pub(crate) fn parse(request: &mut HttpRequest) -> Result<Plan, Problem> {
    let key = InstanceKey::parse(request)?;
    let consistency = request.params.consistency(Consistency::Stale)?;
    let at_ms = request.params.time("at")?;
    let right = service_right(Action::Read, &key.service);
    let plan = Plan::new(right, move |cx| {
        let view = past::service(cx, &key.service, at_ms)?;
        let instance = view.as_ref().and_then(|view| key.find_in(view));
        json(&api_types::Instance::from(&**instance.ok_or_else(|| key.not_found())?))
    });
    Ok(plan.with_consistency(consistency))
}
