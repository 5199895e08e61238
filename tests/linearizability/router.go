package linearizability

import (
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

const (
	routerDevice = "router"
	// Precision of the delays.
	routerInterval = 2 * time.Millisecond
	// A delay that only release ends.
	held = 24 * time.Hour
)

// A direction is the hosts of a sender and a receiver.
type direction struct{ from, to string }

type packet struct {
	direction
	bytes   []byte
	arrived time.Time
}

// A router delays IP packets, and loses none. It runs in this process, because not every kernel has netem.
type router struct {
	device *os.File
	mutex  sync.Mutex
	delays map[direction]time.Duration
	queue  []packet
}

// startRouter passes all packets that the test's namespace forwards through a router.
func (n *network) startRouter() {
	n.router = &router{device: n.openTUN(routerDevice), delays: map[direction]time.Duration{}}
	n.run("ip link set %s up", routerDevice)
	n.run("ip route add default dev %s table 1", routerDevice)
	n.run("ip rule add iif hub table 1")
	// The packets return from the router with the addresses of the bridge's network.
	for setting, value := range map[string]string{"ip_forward": "1", "conf/all/rp_filter": "0", "conf/router/rp_filter": "0"} {
		must(n.t, os.WriteFile("/proc/sys/net/ipv4/"+setting, []byte(value), 0))
	}
	var running sync.WaitGroup
	running.Go(n.router.receive)
	running.Go(func() { n.router.forwardUntil(n.t.Context().Done()) })
	n.t.Cleanup(func() {
		must(n.t, n.router.device.Close())
		running.Wait()
		n.run("ip rule delete iif hub table 1")
	})
}

// openTUN creates a network device, which exists until its file is closed.
func (n *network) openTUN(name string) *os.File {
	descriptor, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	must(n.t, err)
	// The kernel's struct ifreq.
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		n.t.Fatalf("create the device %s: %v", name, errno)
	}
	return os.NewFile(uintptr(descriptor), name)
}

// receive queues packets until the device is closed.
func (r *router) receive() {
	buffer := make([]byte, 1<<16)
	for {
		length, err := r.device.Read(buffer)
		if err != nil {
			return
		}
		// These are the offsets of the addresses in an IPv4 header.
		from := netip.AddrFrom4([4]byte(buffer[12:])).String()
		to := netip.AddrFrom4([4]byte(buffer[16:])).String()
		r.mutex.Lock()
		r.queue = append(r.queue, packet{direction{from, to}, slices.Clone(buffer[:length]), time.Now()})
		r.mutex.Unlock()
	}
}

func (r *router) forwardUntil(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(routerInterval):
			r.forwardDue()
		}
	}
}

func (r *router) forwardDue() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	now := time.Now()
	var waiting []packet
	for _, p := range r.queue {
		if now.Sub(p.arrived) < r.delays[p.direction] {
			waiting = append(waiting, p)
			continue
		}
		// This fails only once the test has ended.
		_, _ = r.device.Write(p.bytes)
	}
	r.queue = waiting
}

// delay makes the packets of one direction late, including those that the router already has.
func (n *network) delay(from, to int, delay time.Duration) {
	n.router.mutex.Lock()
	n.router.delays[direction{nodeHost(from), nodeHost(to)}] = delay
	n.router.mutex.Unlock()
	n.run("ip -n %s route replace %s via %s", nodeName(from), nodeHost(to), hubHost)
}

func (n *network) delayOutput(node int, delay time.Duration) {
	for _, peer := range peersOf(node) {
		n.delay(node, peer, delay)
	}
}

func (n *network) delayInput(node int, delay time.Duration) {
	for _, peer := range peersOf(node) {
		n.delay(peer, node, delay)
	}
}

// release delivers all late packets at once, and lets further ones bypass the router.
func (n *network) release() {
	n.router.mutex.Lock()
	clear(n.router.delays)
	n.router.mutex.Unlock()
	for node := range nodeCount {
		n.run("ip -n %s route flush via %s", nodeName(node), hubHost)
	}
}
