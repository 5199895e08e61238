//! Builds a valid script from bytes. The fuzzer sees no coverage of C code, so it would rarely get
//! past the parser by itself.

/// All names that scripts can reach, each at the start of a line.
const REACHABLE: &str = include_str!("../../../../crates/cache/lua/tests/reachable.txt");
const DEPTH_MAX: usize = 5;

/// In the forms below, `E` stands for an expression, `S` for statements, `F` for a name of a
/// library, `V` for a variable, `K` for `KEYS` and `A` for `ARGV`.
#[rustfmt::skip]
const ATOMS: &[&str] = &[
    "V", "V", "V", "V", "F", "nil", "true", "0", "1", "-1", "2", "7999", "0.5", "2^31", "(-2^31)", "(2^31-1)", "2^32", "2^53", "2^63",
    "(0/0)", "(1/0)", "{}", "{1,2,3}", "''", "'a'", "'\\0'", "'1e9'", "'(a*)%1'", "'%b()'", "'[^%s]-$'", "'%5.3s%q%d'", "'>i3c0sd'",
    "'[[1,{\"a\":null}]]'", "'\\147\\1\\129\\1\\2'", "'return ...'", "'step'", "'kv'", "'#'", "('ab'):rep(999)", "cjson.null", "_G",
    "K", "A",
];
#[rustfmt::skip]
const EXPRESSIONS: &[&str] = &[
    "F(E)", "F(E,E)", "F(E,E,E)", "F(E,E,E,E)", "(E)(E)", "(E)[E]", "(E ..E)", "(E+E)", "(E%E)", "(E<E)", "(E==E)", "(E or E)", "#(E)",
    "{E,E}", "{[E]=E}", "{map=E}", "function(...) S return E,... end", "function(a,b) S return E end", "select(2,pcall(F,E,E))",
    "coroutine.wrap(function(...) S return E end)", "coroutine.create(function(a) S end)", "coroutine.yield(E)", "unpack(E)",
    "setmetatable({E},{__index=E,__newindex=E,__mode=E})", "setmetatable({},{__call=E,__concat=E,__lt=E,__tostring=E})",
];
#[rustfmt::skip]
const STATEMENTS: &[&str] = &[
    "V=E", "V=E", "local V=E", "V[E]=E", "V=F(E,E)", "pcall(function() S end)", "xpcall(function() S end,E)", "collectgarbage()",
    "collectgarbage('step')", "for i=1,40 do S end", "for a,b in pairs(E) do S end", "for a in E,E,E do S end", "if E then S else S end",
    "while E do S end", "local function c(...) S return c(E,...) end", "do local b=E S end",
];

struct Writer<'d> {
    choices: std::slice::Iter<'d, u8>,
    names: Vec<&'static str>,
    text: String,
}

pub fn script(data: &[u8]) -> String {
    let names = REACHABLE.lines().filter_map(|line| line.split(' ').next()).collect();
    let text = "local a,b,c,d={},'a',1,type ".to_owned();
    let mut writer = Writer { choices: data.iter(), names, text };
    while writer.choices.len() > 0 {
        writer.write("pcall(function() S end);", 0);
    }
    writer.text + "return {a,b,c,d}"
}

impl Writer<'_> {
    fn choice(&mut self) -> usize {
        self.choices.next().copied().map_or(0, usize::from)
    }

    fn pick(&mut self, forms: &[&'static str]) -> &'static str {
        forms[self.choice() % forms.len()]
    }

    fn write(&mut self, form: &str, depth: usize) {
        for letter in form.chars() {
            match letter {
                'V' => {
                    let name = self.pick(&["a", "b", "c", "d"]);
                    self.text += name;
                }
                'F' => {
                    let number = self.choice() % self.names.len();
                    self.text += self.names[number];
                }
                'E' => {
                    let is_atom = depth >= DEPTH_MAX || self.choice() % 3 != 2;
                    let form = self.pick(if is_atom { ATOMS } else { EXPRESSIONS });
                    // The space keeps two minus signs from beginning a comment.
                    self.text.push(' ');
                    self.write(form, depth + 1);
                }
                'S' if depth >= DEPTH_MAX => {}
                'S' => {
                    for _ in 0..=self.choice() % 2 {
                        let form = self.pick(STATEMENTS);
                        self.write(form, depth + 1);
                        self.text.push(';');
                    }
                }
                'K' => self.text += "KEYS",
                'A' => self.text += "ARGV",
                _ => self.text.push(letter),
            }
        }
    }
}
