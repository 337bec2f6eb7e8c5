using static Chronik.Schemas.Tests.JsonSchemaSamples;

namespace Chronik.Schemas.Tests;

public sealed class JsonSchemaCompatibilityTests
{
    [Theory]
    [InlineData("{'type':'integer'}", "{'type':['null','number']}", "TYPE_CHANGED")]
    [InlineData("{'maxLength':34}", "{'maxLength':140}", "MAX_LENGTH_DECREASED")]
    [InlineData("{'multipleOf':0.25}", "{'multipleOf':0.05}", "MULTIPLE_OF_EXPANDED")]
    [InlineData("{'type':'string','enum':['paid']}", "{'type':'string','enum':['paid','sent']}", "ENUM_ARRAY_NARROWED")]
    [InlineData("{'properties':{'id':{}},'required':['id']}", "{'properties':{'id':{}}}", "REQUIRED_ATTRIBUTE_ADDED")]
    [InlineData("{'dependencies':{'iban':['bic']}}", "{'type':'object'}", "DEPENDENCY_ARRAY_ADDED")]
    [InlineData("{'items':[{'const':4}]}", "{'type':'array'}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL")]
    [InlineData("{'not':{'maximum':8}}", "{'not':{'maximum':4}}", "NOT_TYPE_EXTENDED")]
    [InlineData("{'anyOf':[{'maximum':1},{'maximum':8}]}", "{'anyOf':[{'maximum':9},{'maximum':2}]}", "COMBINED_TYPE_SUBSCHEMAS_CHANGED")]
    public void Only_the_wider_schema_reads_the_other(string narrow, string wide, string rule)
    {
        Assert.Empty(Backward(narrow, wide));
        Assert.Contains(Backward(wide, narrow, isLenient: true), problem => problem.Rule == rule);
    }

    [Theory]
    [InlineData("{'type':'object'}", "{'properties':{'note':{'maxLength':80}}}")]
    [InlineData("{'properties':{'note':{}},'additionalProperties':false}", "{'additionalProperties':false}")]
    public void The_advice_names_the_lenient_policy_where_it_helps(string before, string after)
    {
        Incompatibility problem = Assert.Single(Backward(before, after));
        Assert.Equal("$.note", problem.Path);
        Assert.Contains(Quoted("'compatibilityPolicy':'LENIENT'"), problem.Advice);
        Assert.Empty(Backward(before, after, isLenient: true));
    }

    [Fact]
    public void A_recursive_schema_reports_a_change_once()
    {
        const string Tree = "{'properties':{'children':{'items':{'$ref':'#'}},'size':{'maximum':9}}}";
        Assert.Empty(Backward(Tree, Tree));
        Assert.Equal("$.size", Assert.Single(Backward(Tree, Tree.Replace('9', '8'))).Path);
    }

    [Fact]
    public void Wide_schemas_and_diamonds_stay_within_the_steps()
    {
        string wide = "{'properties':{" + Many(10_000, i => $"'p{i}':{{'type':'number'}}") + "}}";
        string diamonds = Chain(60, "{'properties':{'left':NEXT,'right':NEXT}}");
        Assert.Empty(Backward(wide, wide));
        Assert.Empty(Backward(diamonds, diamonds));
        Assert.Equal(SchemaLimits.Problems, Backward(wide, wide.Replace("number", "string")).Count);
    }
}
