namespace Chronik.Server.Tests.Registry;

[Collection(nameof(RestBroker))]
public sealed class RestTests(RestBroker broker)
{
    private static readonly object Number = new { schema = "\"int\"" };

    [Fact]
    public async Task Serializers_find_no_associations_and_only_new_ones_get_new_fields()
    {
        Assert.Equal("[]", (await broker.SendAsync("GET /associations/resources/-/fields?resourceType=topic")).Text);
        const string Body = "\uFEFF" + """{"schema":"\uFEFF{\r\n\"type\":\"long\"}","metadata":null,"ruleSet":null,"unknown":1}""";
        RestAnswer old = await broker.SendAsync("POST /subjects/fields/versions?normalize=False", Body);
        Assert.Matches("""^{"id":\d+}$""", old.Text);
        RestAnswer current = await broker.SendAsync("POST /subjects/fields", Body, ("Confluent-Accept-Unknown-Properties", "true"));
        foreach (string path in new[] { $"ids/{old["id"]}", $"guids/{current["guid"]}" })
            Assert.Equal("""{"schemaType":"AVRO","schema":"\"long\""}""", (await broker.SendAsync($"GET /schemas/{path}")).Text);
    }

    [Theory]
    [InlineData("shop/order.proto")]
    [InlineData("shop%2Forder.proto")]
    [InlineData("100% größe+注文 🙂?")]
    public async Task A_subject_keeps_its_name(string subject)
    {
        string path = $"/subjects/{Uri.EscapeDataString(subject)}";
        await broker.SendAsync($"POST {path}/versions", Number);
        Assert.Equal(subject, (await broker.SendAsync($"GET {path}/versions/latest"))["subject"]);
        Assert.Equal("[1]", (await broker.SendAsync($"DELETE {path}")).Text);
        Assert.Equal("[1]", (await broker.SendAsync($"DELETE {path}?permanent=True")).Text);
        Assert.Equal("40401", (await broker.SendAsync($"GET {path}/versions?deleted=true"))["error_code"]);
    }

    [Fact]
    public async Task A_lookup_takes_the_parameters_of_newer_clients_but_no_flag_without_a_value()
    {
        await broker.SendAsync("POST /subjects/bare/versions", Number);
        Assert.Equal("[1]", (await broker.SendAsync("GET /subjects/bare/versions?findTags=a")).Text);
        Assert.Equal("[]", (await broker.SendAsync("GET /associations/resources/-/bare?resourceType=topic&associationType=value")).Text);
        RestAnswer refused = await broker.SendAsync("GET /subjects/bare/versions?deletedOnly");
        Assert.Equal((400, "The parameter deletedOnly must be true or false."), (refused.Status, refused["message"]));
    }

    [Fact]
    public async Task Protobuf_arrives_and_leaves_as_base64()
    {
        // A FileDescriptorProto with the message M, which has the field `string s = 1`.
        byte[] field = [0x0A, 1, .. "s"u8, 0x18, 1, 0x20, 1, 0x28, 9];
        byte[] file = [0x22, 14, 0x0A, 1, .. "M"u8, 0x12, 9, .. field, 0x62, 6, .. "proto3"u8];
        string? id = (await PostAsync("/subjects/proto/versions", Convert.ToBase64String(file)))["id"];
        Assert.Contains("string s = 1;", (await broker.SendAsync($"GET /schemas/ids/{id}/schema")).Text);
        Assert.Equal(id, (await PostAsync("/subjects/proto", "syntax='proto3'; message M { string s=1; }"))["id"]);
        string serialized = (await broker.SendAsync($"GET /schemas/ids/{id}?format=serialized"))["schema"]!;
        Assert.Contains(Convert.ToHexString(field), Convert.ToHexString(Convert.FromBase64String(serialized)));
        Assert.Equal(id, (await PostAsync("/subjects/proto", serialized))["id"]);

        Task<RestAnswer> PostAsync(string path, string schema) => broker.SendAsync($"POST {path}", new { schemaType = "PROTOBUF", schema });
    }

    [Fact]
    public async Task A_base_address_selects_a_context()
    {
        Assert.Equal("1", (await broker.SendAsync("POST /contexts/.dev/subjects/staged/versions", Number))["id"]);
        Assert.Equal("""[":.dev:staged"]""", (await broker.SendAsync("GET /contexts/.dev/subjects")).Text);
        Assert.Equal(":.dev:staged", (await broker.SendAsync("GET /schemas/ids/1?subject=:.dev:staged"))["subject"]);
        Assert.Equal("42211", (await broker.SendAsync("DELETE /contexts/.dev"))["error_code"]);
    }
}
