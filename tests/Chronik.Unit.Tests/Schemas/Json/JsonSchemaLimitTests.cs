using static Chronik.Schemas.Tests.JsonSchemaSamples;

namespace Chronik.Schemas.Tests;

public sealed class JsonSchemaLimitTests
{
    [Theory]
    [InlineData("{'anyOf':[NEXT,false]}")]
    [InlineData("{'properties':{'next':NEXT}}")]
    public void A_long_chain_ends_the_comparison(string link) =>
        Assert.Contains("limit of 400", OnSmallStack(() => Backward(Chain(500, link), Chain(500, link))));

    [Fact]
    public void Countless_empty_subschemas_are_refused() => Assert.Contains(
        "25,000 subschemas", OnSmallStack(() => Parse($"{{'anyOf':[{string.Join(',', Enumerable.Repeat("{}", 25_000))}]}}")));

    [Fact]
    public void A_loop_ends_the_validation() =>
        Assert.Contains("limit of 400", OnSmallStack(() => Check(Parse("{'dependencies':{'id':{'$ref':'#'}}}"), "{'id':1}")));

    [Fact]
    public void Nesting_is_allowed_up_to_the_limit()
    {
        JsonSchema schema = Parse("{'items':{'oneOf':[{'$ref':'#'}]}}");
        string data = new string('[', SchemaLimits.Depth) + new string(']', SchemaLimits.Depth);
        Assert.Null(OnSmallStack(() => Check(schema, data)));
        Assert.Contains("100 levels", Check(schema, $"[{data}]"));
    }

    [Fact]
    public void The_steps_grow_with_the_schema() =>
        Assert.Null(Check(Parse($"{{'items':{{'oneOf':[{Many(250, i => $"{{'const':{i}}}")}]}}}}"), $"[{Many(200, _ => "7")}]"));

    [Fact]
    public void Exponential_alternatives_run_out_of_steps() =>
        Assert.Contains("steps", Check(Parse(Chain(60, "{'anyOf':[NEXT,NEXT]}", "false")), "1"));

    [Theory]
    [InlineData("^(x|xx)+$", "does not match")]
    [InlineData("^(?!y)(x|xx)+$", "does not match")]
    [InlineData("^(?=(x|xx)+$)", "steps")]
    [InlineData("((y?){9000}z?){9000}", "steps")]
    public void An_exponential_pattern_ends(string pattern, string cause) =>
        Assert.Contains(cause, Check(Parse($"{{'pattern':'{pattern}'}}"), $"'{new string('x', 80)}!'"));

    private static string? OnSmallStack(Func<object?> action)
    {
        object? result = null;
        Exception? error = null;
        Thread thread = new(() => error = Xunit.Record.Exception(() => result = action()), 1 << 20);
        thread.Start();
        thread.Join();
        return error?.Message ?? result?.ToString();
    }
}
