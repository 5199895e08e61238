//! The registers of a HyperLogLog, unpacked to one byte per register.

/// Number of registers.
pub const REGISTERS: usize = 1 << 14;

/// Values of all registers, for merging.
pub struct Registers(pub Box<[u8; REGISTERS]>);

impl Registers {
    pub fn new() -> Self {
        Self(Box::new([0; REGISTERS]))
    }

    /// Sets a register to `value` if its present value is lower.
    pub fn raise(&mut self, register: usize, value: u8) {
        self.0[register] = self.0[register].max(value);
    }
}
