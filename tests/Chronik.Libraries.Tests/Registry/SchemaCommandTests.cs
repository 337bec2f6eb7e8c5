using System.Text;
using Chronik.Cli.Tests;

namespace Chronik.Registry.Tests;

public sealed class SchemaCommandTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    private const string Avro = """{"type":"record","name":"Order","fields":[{"name":"total","type":"long"}]}""";
    private const string Proto = "syntax = \"proto3\";\r\nmessage Order {\r\n  int64 total = 1;\r\n}\r\n";
    private const string Json = """{"type":"object","properties":{"total":{"type":"integer"}}}""";

    [Theory]
    [InlineData("avro", Avro)]
    [InlineData("protobuf", Proto)]
    [InlineData("json", Json)]
    public async Task JSON_is_sent_with_a_schema_and_found_again(string type, string schema)
    {
        MemoryStream asPowerShellSaves = new([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(schema)]);
        Assert.Equal("", (await chronik.RunAsync($"schema register {type}-value - --type {type}", asPowerShellSaves)).Errors);
        await chronik.OutputAsync($"schema register {type}-key - --type avro", "\uFEFF\"string\"");
        const string Lines = "a={\"total\":9}\n7={\"total\":100}\nc={\"total\":\"much\"}";
        Answer sent = await chronik.RunAsync($"produce {type} -K = --value-schema latest --key-schema 1", Lines);
        Assert.Matches("record 3: the value does not fit schema .*total.*Records written: 2", sent.Errors);

        Assert.Matches(
            "^7={\"total\": ?\"?100\"?}\n$", await chronik.OutputAsync($"consume {type} -K = --filter total>10", isPerson: true));
        Assert.StartsWith("\0", await chronik.OutputAsync($"consume {type} --filter key=a"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("blank", "avro", Avro, "{\"total\":1}\r\n\r\n{\"total\":2}\n \n", 2)]
    [InlineData("listed", "json", Json, "[\n {\n  \"total\": 1, // net\n },\n {\"total\":2}\n]\n", 2)]
    [InlineData("returns", "protobuf", Proto, "{\"total\":1}\r{\"total\":2}\r", 2)]
    [InlineData("arrays", "avro", """{"type":"array","items":"int"}""", "[1,2,3]\n\n", 1)]
    [InlineData("texts", "avro", "\"string\"", "a\n\nb\n", 3)]
    public async Task The_schema_tells_where_the_values_of_a_file_end(string topic, string type, string schema, string file, int records)
    {
        await chronik.OutputAsync($"schema register {topic}-value - --type {type}", schema);
        await chronik.OutputAsync($"produce {topic} --value-schema latest", file);
        Assert.Equal(records, (await chronik.OutputAsync($"consume {topic} --json")).Count(letter => letter == '\n'));
    }

    [Fact]
    public async Task A_schedule_without_a_subject_has_that_of_its_target()
    {
        const string Send = "produce bills-later --value-schema latest";
        await chronik.OutputAsync("topic create bills");
        await chronik.OutputAsync("topic create bills-later -c schedule.target=bills");
        await chronik.OutputAsync("schema register bills-value - --type avro", Avro);
        Assert.Matches("line 2 .*surrogate.*written: 1", (await chronik.RunAsync(Send, "{\"total\":1}\n{\"\\ud800\":1}")).Errors);
        await chronik.OutputAsync("schema register bills-later-value - --type avro", "\"int\"");
        await chronik.OutputAsync(Send, "7");
    }

    [Fact]
    public async Task Versions_are_checked_compared_and_deleted()
    {
        string wider = Avro.Replace("long", "double", StringComparison.Ordinal);
        await chronik.OutputAsync("schema check a/b - --type avro", Avro);
        Assert.Matches(@"^a/b: version 1, id \d+\n$", await chronik.OutputAsync("schema register a/b - --type avro", Avro));
        await chronik.OutputAsync("schema register a/b - --type avro", wider);
        Answer narrower = await chronik.RunAsync("schema check a/b - --type avro", Avro.Replace("long", "int", StringComparison.Ordinal));
        Assert.Equal(1, narrower.Code);
        Assert.Contains("Order.total", narrower.Output, StringComparison.Ordinal);
        Assert.Matches("\n- +\"type\": \"long\"\n\\+ +\"type\": \"double\"\n", await chronik.OutputAsync("schema diff a/b 1"));
        Assert.Equal("FULL\n", await chronik.OutputAsync("schema compatibility a/b full"));

        await chronik.OutputAsync("schema delete a/b 2");
        await chronik.OutputAsync("schema delete a/b 2 --permanent");
        Assert.Equal("1\n", await chronik.OutputAsync("schema list a/b"));
        Assert.Contains("\"type\": \"long\"", await chronik.OutputAsync("schema get a/b"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ovens", "{\"degrees\": 8512}\n")]
    [InlineData("counts", "25199873\n")]
    public async Task The_subject_of_a_topic_tells_what_its_bytes_mean(string topic, string expected)
    {
        await chronik.OutputAsync("schema register kept - --type avro", Avro);
        await chronik.OutputAsync("schema register :.plant:ovens-value - --type avro", Avro.Replace("total", "degrees"));
        await chronik.OutputAsync($"produce {topic} --json", """{"valueBase64":"AAAAAAGAhQE="}""");
        Assert.Equal(expected, await chronik.OutputAsync($"consume {topic} --value-format auto"));
    }

    [Fact]
    public async Task Copied_schemas_that_are_invalid_are_listed()
    {
        await chronik.OutputAsync("schema register kept - --type avro", Avro);
        await chronik.OutputAsync("produce _schemas -K =", """{"keytype":"SCHEMA","subject":"odd","version":1}={"id":70,"schema":"{"}""");
        using HttpClient http = new();
        Assert.Matches(
            """^.{"subject":"odd","version":1,"id":70,"problem":"The schema is not valid JSON[^}]*}.$""",
            await http.GetStringAsync($"{chronik.Broker.SchemaRegistryUrl}/schemas?invalidOnly=true"));
    }

    [Fact]
    public async Task A_later_message_with_an_import_is_sent_and_shown()
    {
        const string Parcel = """syntax = "proto3"; import "order.proto"; message Other {} message Parcel { Order order = 1; }""";
        await chronik.OutputAsync("schema register shared - --type protobuf", Proto);
        await chronik.OutputAsync("schema register parcels-value - --type protobuf -r order.proto=shared", Parcel);
        await chronik.OutputAsync("produce parcels --value-schema 1 --value-message Parcel", """{"order":{"total":3}}""");
        Assert.Equal("{\"order\": {\"total\": \"3\"}}\n", await chronik.OutputAsync("consume parcels --value-format auto"));
    }

    [Theory]
    [InlineData("topic delete _schemas", "first take chronik.registry out")]
    [InlineData("topic config _schemas cleanup.policy=delete", "with cleanup.policy=compact")]
    [InlineData("topic config _schemas --reset cleanup.policy", "with cleanup.policy=compact")]
    [InlineData("topic partitions _schemas 2", "with 1 partition")]
    [InlineData("topic empty _schemas", "_schemas")]
    [InlineData("schema get missing", "Subject 'missing' not found")]
    [InlineData("schema register any order.txt", "add --type")]
    public async Task A_wrong_command_is_refused_with_its_cause(string command, string cause)
    {
        await chronik.OutputAsync("schema register kept - --type avro", Avro);
        Answer answer = await chronik.RunAsync(command);
        Assert.Contains(cause, answer.Errors, StringComparison.Ordinal);
        Assert.NotEqual(0, answer.Code);
    }
}
