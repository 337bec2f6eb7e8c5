using Chronik.Registry;
using Chronik.Schemas;

namespace Chronik.Server.Tests.Registry;

[Collection(nameof(RestBroker))]
public sealed class BadInputTests(RestBroker broker)
{
    private const string Register = "POST /subjects/bad/versions";

    [Theory]
    [InlineData(422, Register, "")]
    [InlineData(400, Register, "{")]
    [InlineData(400, Register, """{"schema":{"type":"int"}}""")]
    [InlineData(400, Register, """{"schema":"\ud800"}""")]
    [InlineData(400, Register, """{"schema":"\"int\"","references":[null]}""")]
    [InlineData(400, Register, """{"schema":"\"int\"","metadata":{"tags":{"a":1}}}""")]
    [InlineData(42201, Register, "{}")]
    [InlineData(42201, Register, """{"schema":"{"}""")]
    [InlineData(42201, Register, """{"schema":"{}","schemaType":"XML"}""")]
    [InlineData(42201, Register, """{"schema":"AAAA","schemaType":"PROTOBUF"}""")]
    [InlineData(42201, Register, """{"schema":"\"A\"","references":[{"name":"A","subject":"bad","version":1}]}""")]
    [InlineData(42210, Register, """{"schema":"\"int\"","ruleSet":{"domainRules":[{}]}}""")]
    [InlineData(42208, "POST /subjects/a%0Ab/versions", """{"schema":"\"int\""}""")]
    [InlineData(42203, "PUT /config/bad", """{"compatibility":"SIDEWAYS"}""")]
    [InlineData(42204, "PUT /mode/bad", "{}")]
    [InlineData(42202, "GET /subjects/bad/versions/0", null)]
    [InlineData(40403, "GET /schemas/ids/99999999999", null)]
    [InlineData(400, "DELETE /subjects/bad?permanent=yes", null)]
    [InlineData(400, "DELETE /subjects/bad?dry-run=true", null)]
    [InlineData(400, "PUT /config/bad", """{"compatibility":"NONE","dryRun":true}""")]
    [InlineData(404, "DELETE /subjects//versions", null)]
    [InlineData(405, "PUT /subjects", null)]
    public async Task Bad_input_gets_its_error_code(int code, string request, string? body)
    {
        RestAnswer answer = await broker.SendAsync(request, body);
        Assert.Equal($"{code}", answer["error_code"]);
        Assert.StartsWith($"{answer.Status}", $"{code}");
        Assert.DoesNotMatch(@"System\.|Chronik\.|Exception", answer.Text);
    }

    [Theory]
    [InlineData(SchemaLimits.SchemaBytes)]
    [InlineData(RequestLimits.BodyBytes)]
    public async Task A_refusal_at_a_size_names_the_limit(int limit)
    {
        RestAnswer answer = await broker.SendAsync(Register, new { schema = new string('x', limit + 1) }, ("Transfer-Encoding", "chunked"));
        Assert.Equal("42209", answer["error_code"]);
        Assert.Contains($"the limit is {limit}", answer.Text);
    }

    [Theory]
    [InlineData("AVRO", "[")]
    [InlineData("JSON", """{"not":""")]
    [InlineData("PROTOBUF", "message M {")]
    public async Task Endless_nesting_is_refused(string schemaType, string level)
    {
        RestAnswer answer = await broker.SendAsync(Register, new { schemaType, schema = string.Concat(Enumerable.Repeat(level, 2_000)) });
        Assert.Equal("42201", answer["error_code"]);
    }
}
