namespace Chronik.Schemas;

/// <summary>The registry refuses a request. The message is for users.</summary>
/// <param name="code">One of <see cref="RegistryErrors"/>, or an HTTP status.</param>
internal sealed class RegistryException(int code, string message) : Exception(message)
{
    public int Code => code;

    /// <summary>The HTTP status, which is the code's first three digits.</summary>
    public int Status => code < 1000 ? code : code / 100;
}

/// <summary>The error codes of Confluent's REST API. Clients match the first words of the messages, too.</summary>
internal static class RegistryErrors
{
    public const int BadRequest = 400;
    public const int Incompatible = 409;
    public const int Forbidden = 40301;
    public const int SubjectNotFound = 40401;
    public const int VersionNotFound = 40402;
    public const int SchemaNotFound = 40403;
    public const int SubjectSoftDeleted = 40404;
    public const int SubjectNotSoftDeleted = 40405;
    public const int VersionSoftDeleted = 40406;
    public const int VersionNotSoftDeleted = 40407;
    public const int NoConfig = 40408;
    public const int NoMode = 40409;
    public const int InvalidSchema = 42201;
    public const int InvalidVersion = 42202;
    public const int InvalidCompatibility = 42203;
    public const int InvalidMode = 42204;
    public const int NotPermitted = 42205;
    public const int Referenced = 42206;
    public const int InvalidSubject = 42208;
    public const int SchemaTooLarge = 42209;
    public const int InvalidRules = 42210;
    public const int ContextNotEmpty = 42211;
    public const int StoreError = 50001;
    public const int Timeout = 50002;
    public const int NoLeader = 50004;

    public static RegistryException NoSubject(string subject) => new(SubjectNotFound, $"Subject '{subject}' not found.");

    public static RegistryException NoVersion(int version) => new(VersionNotFound, $"Version {version} not found.");

    public static RegistryException NoSchema(string? id = null) =>
        new(SchemaNotFound, id is null ? "Schema not found" : $"Schema {id} not found");

    public static RegistryException Invalid(string cause) => new(InvalidSchema, $"Invalid schema: {cause}");
}
