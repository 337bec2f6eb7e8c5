using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Chronik.Schemas;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary>A schema's file, its type and its references, for <c>schema register</c> and <c>schema check</c>.</summary>
internal sealed class SchemaFileOptions
{
    private readonly Argument<string> _file = new("FILE") { Description = "The schema; - for the standard input" };
    private readonly Option<string?> _type = new("--type") { Description = "By default the file's name tells: .avsc, .json or .proto" };

    private readonly Option<string[]> _references = new("--reference", "-r")
    {
        Description = "A type, $ref or import that another subject has; may be repeated. Without a version, the latest",
        HelpName = "NAME=SUBJECT[@VERSION]",
    };

    public SchemaFileOptions(Command command)
    {
        _type.AcceptOnlyFromAmong("avro", "json", "protobuf");
        command.Add(_file);
        command.Add(_type);
        command.Add(_references);
    }

    /// <summary>The body of a request to the registry.</summary>
    public async Task<JsonObject> ReadAsync(Session session)
    {
        string file = session.Get(_file);
        return new JsonObject
        {
            ["schemaType"] = (session.Get(_type) ?? TypeOf(file)).ToUpperInvariant(),
            ["references"] = new JsonArray([.. (session.Get(_references) ?? []).Select(ReferenceOf)]),
            ["schema"] = await ReadTextAsync(session, file),
        };
    }

    private static string TypeOf(string file) => Path.GetExtension(file).ToUpperInvariant() switch
    {
        ".AVSC" => "avro",
        ".JSON" => "json",
        ".PROTO" => "protobuf",
        _ => throw Usage($"{file}: the name does not end with .avsc, .json or .proto, so add --type avro, json or protobuf"),
    };

    private static JsonObject ReferenceOf(string text)
    {
        (string name, string subject) = ConfigCommand.Split(text, "a reference is given as NAME=SUBJECT or NAME=SUBJECT@VERSION");
        int at = subject.LastIndexOf('@');
        long version = at < 0 ? StoredSchema.LatestVersion : WholeNumbers.Read(subject[(at + 1)..], "a version", int.MaxValue);
        return new JsonObject { ["name"] = name, ["subject"] = at < 0 ? subject : subject[..at], ["version"] = version };
    }

    private static async Task<string> ReadTextAsync(Session session, string file)
    {
        try
        {
            string text = await session.ReadTextAsync(file, SchemaLimits.SchemaBytes);
            if (text.Length == 0) throw Usage($"{file} is empty");
            return Encoding.UTF8.GetByteCount(text) <= SchemaLimits.SchemaBytes
                ? text
                : throw new CommandException($"{file}: a schema may have at most {SchemaLimits.SchemaBytes} bytes");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            throw Usage($"cannot read {file}: {e.Message}");
        }
    }
}
