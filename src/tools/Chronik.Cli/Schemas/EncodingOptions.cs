using System.CommandLine;
using Chronik.Admin;
using Chronik.Schemas;

namespace Chronik.Cli;

/// <summary>The options with which <c>produce</c> writes the JSON of keys, or of values, with a schema.</summary>
internal sealed class EncodingOptions
{
    private readonly bool _isKey;
    private readonly Option<string?> _version;
    private readonly Option<string?> _message;

    public EncodingOptions(bool isKey)
    {
        _isKey = isKey;
        string part = isKey ? "key" : "value";
        _version = new($"--{part}-schema")
        {
            Description = $"Each {part} is JSON, and is written with this version of the subject TOPIC-{part}: latest, or a number",
            HelpName = "VERSION",
        };
        _message = new($"--{part}-message") { Description = "For Protobuf: another message than the schema's first", HelpName = "NAME" };
    }

    public IEnumerable<Option> All => [_version, _message];

    /// <summary>Null if the bytes are written as they are.</summary>
    public async Task<SchemaEncoder?> EncoderAsync(Session session, RegistryOption registry, string topic)
    {
        string? message = session.Get(_message);
        if (session.Get(_version) is not { } version)
            return message is null ? null : throw CommandException.Usage($"{_message.Name} needs {_version.Name}");
        using RegistryClient client = await registry.OpenAsync(session);
        try
        {
            return await OfTopicAsync(topic);
        }
        catch (RegistryRefusal refusal) when (refusal.Code == RegistryErrors.SubjectNotFound)
        {
            // The records of a schedule are read from its target.
            if (await ScheduleTargets.FindAsync(session.Cluster, topic) is not { } target) throw;
            return await OfTopicAsync(target);
        }

        async Task<SchemaEncoder> OfTopicAsync(string name) =>
            new(await client.ParseAsync(RegistryClient.PathOf(RecordSchemas.SubjectOf(name, _isKey), version)), message, _isKey);
    }
}
