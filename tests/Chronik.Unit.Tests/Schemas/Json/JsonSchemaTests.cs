using System.Text.Json;
using static Chronik.Schemas.Tests.JsonSchemaSamples;

namespace Chronik.Schemas.Tests;

public sealed class JsonSchemaTests
{
    [Fact]
    public void Printing_keeps_text_and_unknown_keywords()
    {
        JsonSchema schema = Parse("{\r\n 'x': 1.50, 'title': '\\u00e4😀<\\n' }\r\n");
        Assert.Equal(Quoted("{'x':1.50,'title':'ä😀<\\n'}"), schema.Canonical);
        Assert.Equal(Quoted("{'title':'ä😀<\\n','x':1.50}"), schema.Normalized);
        Assert.Equal(schema.Canonical, Parse(schema.Canonical).Canonical);
    }

    [Theory]
    [InlineData("{", "not valid JSON")]
    [InlineData("null", "must be an object")]
    [InlineData("{'items':{'type':'text'}}", "$.items.type: text is not a type")]
    [InlineData("{'pattern':'('}", "regular expression")]
    [InlineData("{'pattern':'x(?#note)'}", "comment")]
    [InlineData("{'multipleOf':0}", "greater than 0")]
    [InlineData("{'title':'\\ud800'}", "surrogate")]
    [InlineData("{'$ref':'urn:shop:money'}", "not among the references")]
    [InlineData("{'$ref':'#/gone'}", "no schema at")]
    [InlineData("{'$ref':'#'}", "loop")]
    public void A_bad_schema_is_refused(string text, string cause) => Assert.Contains(cause, Refusal(() => Parse(text)));

    [Theory]
    [InlineData("{'items':{'properties':{'id':{'type':'integer'}}}}", "[{'id':7.0}]", "[{},{'id':7.5}]", "$[1].id: Expected integer")]
    [InlineData("{'oneOf':[{'type':'null'},{'type':'object','required':['id']}]}", "null", "{}", "$.id: This required")]
    [InlineData("{'multipleOf':0.01}", "19.99", "19.999", "multiple of 0.01")]
    [InlineData("{'maxLength':1}", "'😀'", "'no'", "maxLength")]
    [InlineData(@"{'pattern':'^\\d+$'}", "'42'", @"'42\n'", "pattern")]
    [InlineData("{'uniqueItems':true}", "[20,'20']", "[20,2e1]", "$[1]")]
    [InlineData("{'if':{'minimum':9},'then':{'enum':[12]}}", "3", "13", "enum")]
    [InlineData("{'$ref':'http://json-schema.org/draft-07/schema#'}", "{'type':'string'}", "1", "Expected object or boolean")]
    [InlineData("{'items':[{'id':'#id1','type':'null'},{'$ref':'#id1'}]}", "[null,null]", "[null,1]", "$[1]")]
    [InlineData("{}", "1 ", "1 2", "not valid JSON")]
    [InlineData("{}", "{'id':1}", "{'id':1,'id':2}", "same name")]
    [InlineData(Draft4 + "'minimum':8,'exclusiveMinimum':true}", "9", "8", "exclusiveMinimum")]
    [InlineData(Draft2020 + "'prefixItems':[true],'items':false}", "[4]", "[4,5]", "$[1]")]
    [InlineData(Draft2020 + "'allOf':[{'properties':{'id':{}}}],'unevaluatedProperties':false}", "{'id':1}", "{'di':1}", "$.di")]
    public void Data_is_validated(string schema, string valid, string invalid, string cause)
    {
        Assert.Null(Check(Parse(schema), valid));
        Assert.Contains(cause, Check(Parse(schema), invalid));
    }

    [Fact]
    public void A_ref_resolves_through_the_references()
    {
        ResolvedReference money = new("money.json", Parse("{'parts':{'price':{'$ref':'#/parts/cents'},'cents':{'minimum':0}}}"));
        Assert.Contains("minimum", Check(Parse("{'$ref':'./money.json#/parts/price'}", money), "-1"));
    }

    [Fact]
    public void Encode_takes_what_decode_gives()
    {
        JsonSchema schema = Parse("{'required':['city']}");
        byte[] data = """{"city":"Köln"}"""u8.ToArray();
        using MemoryStream decoded = new();
        using (Utf8JsonWriter json = new(decoded)) schema.Decode(data, [], json);
        Assert.Equal(data, schema.Encode(JsonElement.Parse(decoded.ToArray()), []));
        Assert.Contains("$.city", Refusal(() => schema.Encode(JsonElement.Parse("{}"), [])));
        Assert.Contains("UTF-8", schema.Validate([0x22, 0xFF, 0x22], []));
    }
}
