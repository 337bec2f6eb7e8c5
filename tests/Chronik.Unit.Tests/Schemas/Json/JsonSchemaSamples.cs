using System.Text;

namespace Chronik.Schemas.Tests;

/// <summary>Takes JSON with single quotes, which C# strings need not escape.</summary>
internal static class JsonSchemaSamples
{
    public const string Draft4 = "{'$schema':'http://json-schema.org/draft-04/schema#',";
    public const string Draft2020 = "{'$schema':'https://json-schema.org/draft/2020-12/schema',";

    public static string Quoted(string text) => text.Replace('\'', '"');

    public static JsonSchema Parse(string text, params ResolvedReference[] references) => JsonSchema.Parse(Quoted(text), references);

    public static string? Check(JsonSchema schema, string data) => schema.Validate(Encoding.UTF8.GetBytes(Quoted(data)), []);

    public static IReadOnlyList<Incompatibility> Backward(string before, string after, bool isLenient = false) =>
        Parse(after).ProblemsReading(Parse(before), new Comparison(IsReaderNew: true, isLenient));

    public static string Refusal(Func<object> action) => Assert.Throws<SchemaException>(action).Message;

    public static string Many(int count, Func<int, string> item) => string.Join(',', Enumerable.Range(0, count).Select(item));

    /// <summary>Definitions in which NEXT refers to the following one.</summary>
    public static string Chain(int count, string link, string last = "{}")
    {
        string links = Many(count, i => $"'{i}':" + link.Replace("NEXT", $"{{'$ref':'#/$defs/{i + 1}'}}"));
        return $"{{'$ref':'#/$defs/0','$defs':{{{links},'{count}':{last}}}}}";
    }
}
