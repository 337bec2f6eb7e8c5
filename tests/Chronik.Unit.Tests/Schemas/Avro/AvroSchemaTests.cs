using static Chronik.Schemas.Tests.AvroSamples;

namespace Chronik.Schemas.Tests;

public sealed class AvroSchemaTests
{
    [Theory]
    [InlineData("{\r\n'type':'string' // why\r\n}", "'string'")]
    [InlineData("{'x':{'b': [1.5]},'type':'int','é':'😀\\n'}", "{'type':'int','x':{'b':[1.5]},'é':'😀\\n'}")]
    [InlineData("{'aliases':['a.G','.H'],'size':2,'name':'a.F','type':'fixed'}",
        "{'type':'fixed','name':'F','namespace':'a','size':2,'aliases':['G','.H']}")]
    [InlineData("{'type':'record','name':'a.R','fields':[{'default':null,'order':'ascending','doc':'d','type':['null','a.R'],'name':'r'}]}",
        "{'type':'record','name':'R','namespace':'a','fields':[{'name':'r','type':['null','R'],'doc':'d','default':null}]}")]
    public void The_canonical_form_is_stable(string text, string canonical)
    {
        Assert.Equal(Quoted(canonical), Parse(text).Canonical);
        Assert.Equal(Quoted(canonical), Parse(canonical).Canonical);
    }

    [Fact]
    public void Normalizing_sorts_properties() =>
        Assert.Equal(Quoted("{'type':'int','a':{'x':1,'y':2},'b':1}"), Parse("{'b':1,'a':{'y':2,'x':1},'type':'int'}").Normalized);

    [Theory]
    [InlineData("", "not valid JSON")]
    [InlineData("'\\ud800'", "surrogate")]
    [InlineData("['int','int']", "twice")]
    [InlineData("[[]]", "another union")]
    [InlineData("{'type':'array'}", "\"items\" is missing")]
    [InlineData("{'type':'fixed','name':'1','size':1}", "is invalid")]
    [InlineData("{'type':'fixed','name':'F','size':-1}", "\"size\" must")]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "not a symbol")]
    [InlineData("{'type':'record','name':'R','fields':[{'name':'a','type':'text'}]}", "R.a: The type \"text\" is unknown")]
    public void A_broken_schema_is_refused(string text, string cause) => Assert.Contains(cause, Refusal(() => Parse(text)));

    [Fact]
    public void Referenced_types_are_named_unless_resolved()
    {
        string part = RecordOf("Part", "");
        string inlined = RecordOf("R", $"{{'name':'p','type':{part}}}");
        string named = RecordOf("R", "{'name':'p','type':'Part'}");
        Assert.Equal(Quoted(named), Parse(inlined, Parse(part)).Canonical);
        Assert.Equal(Quoted(inlined), Parse(named, Parse(part), Parse(part)).InFormat("resolved"));
        AvroSchema changed = Parse(RecordOf("Part", "{'name':'a','type':'int'}"));
        Assert.Contains("differently", Refusal(() => Parse(named, Parse(part), changed)));
        Assert.Contains("differently", Refusal(() => Parse(inlined, changed)));
    }

    [Theory]
    [InlineData("'long'", "'int'", "")]
    [InlineData("'int'", "'long'", "R.a TYPE_MISMATCH")]
    [InlineData("['null','bytes']", "'string'", "")]
    [InlineData("['null','R']", "['R','null']", "")]
    [InlineData("['null','int']", "['string','int']", "R.a MISSING_UNION_BRANCH")]
    [InlineData("{'type':'map','values':'int'}", "{'type':'map','values':['null','int']}", "R.a[] TYPE_MISMATCH")]
    [InlineData("'int'},{'name':'b','type':'int'", "'int'", "R.b READER_FIELD_MISSING_DEFAULT_VALUE")]
    [InlineData("'int'},{'name':'b','type':'null','default':null", "'int'", "")]
    [InlineData("'int'},{'name':'b','type':'int','aliases':['c']", "'int'},{'name':'c','type':'int'", "")]
    [InlineData("{'type':'fixed','name':'x.F','size':1}", "{'type':'fixed','name':'F','size':2}", "R.a FIXED_SIZE_MISMATCH")]
    [InlineData("{'type':'fixed','name':'G','size':1}", "{'type':'fixed','name':'F','size':1}", "R.a NAME_MISMATCH")]
    [InlineData("[{'type':'fixed','name':'G','size':1,'aliases':['x.F']}]", "{'type':'fixed','name':'x.F','size':1}", "")]
    [InlineData("{'type':'enum','name':'E','symbols':['A']}", "{'type':'enum','name':'E','symbols':['B']}", "R.a MISSING_ENUM_SYMBOLS")]
    [InlineData("{'type':'enum','name':'E','symbols':['A'],'default':'A'}", "{'type':'enum','name':'E','symbols':['B']}", "")]
    public void A_comparison_names_field_and_rule(string reader, string writer, string expected)
    {
        static AvroSchema With(string type) => Parse(RecordOf("R", $"{{'name':'a','type':{type}}}"));
        IReadOnlyList<Incompatibility> problems = With(reader).ProblemsReading(With(writer), new Comparison(true));
        Assert.Equal(expected, string.Join(';', problems.Select(each => $"{each.Path} {each.Rule}")));
    }

    [Fact]
    public void Types_that_double_at_each_level_come_to_an_end()
    {
        Assert.Empty(Doubling(100).ProblemsReading(Doubling(100), default));
        Assert.Contains("zero bytes", Doubling(100).Validate([], []));
        Assert.Contains("100 levels", Refusal(() => Doubling(101).ProblemsReading(Doubling(101), default)));
        Assert.Contains("100 levels", Refusal(() => Doubling(101).InFormat("resolved")));
    }

    [Fact]
    public void Nesting_is_limited()
    {
        static AvroSchema Arrays(int levels) => Parse(Nest(levels, "['null',{'type':'array','items':", "'int'", "}]"));
        string value = Nest(100, "[", "1", "]");
        Assert.Equal(value, Decode(Arrays(100), Encode(Arrays(100), value)));
        Assert.Contains("100 levels", Refusal(() => Arrays(101)));
        Assert.Contains("100 levels", Refusal(() => Arrays(10_000)));
    }

    [Fact]
    public void Wide_schemas_stay_within_the_limits()
    {
        string union = $"[{Many(2_000, i => RecordOf($"R{i}", ""))}]";
        Assert.Empty(Parse(union).ProblemsReading(Parse(union), default));
        AvroSchema wide = Parse(RecordOf("R", Many(10_000, i => $"{{'name':'f{i}','type':'int'}}")));
        Assert.Empty(wide.ProblemsReading(Parse(wide.Canonical), default));
        Assert.Equal(SchemaLimits.Problems, wide.ProblemsReading(Parse(RecordOf("R", "")), default).Count);
    }

    private static AvroSchema Doubling(int levels) => Enumerable.Range(0, levels).Aggregate(
        Parse(RecordOf("R0", "")),
        (inner, i) => Parse(RecordOf($"R{i + 1}", Many(2, n => $"{{'name':'f{n}','type':'R{i}'}}")), inner, inner));
}
