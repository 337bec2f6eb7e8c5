namespace Chronik.Server.Configuration;

/// <summary>
/// The keys of a Kafka broker that ask for a protection which this broker cannot give. Ignoring one would admit or allow more than the
/// operator believes, so it ends the start, unless its value names what this broker does anyway.
/// </summary>
internal static class MissingProtections
{
    private const string Kafka = "org.apache.kafka.common.security";
    private const string NoClasses = "this broker runs no Java classes";
    private const string SystemTls = "TLS comes from the operating system, not from Java";

    private static readonly Dictionary<string, Protection> ByName = new(StringComparer.Ordinal)
    {
        ["alter.config.policy.class.name"] = new($"{NoClasses}, so no policy would check changes of settings"),
        ["create.topic.policy.class.name"] = new($"{NoClasses}, so no policy would check new topics"),
        ["client.quota.callback.class"] = new($"{NoClasses}, so only the quotas of `chronik quota` would apply"),
        ["principal.builder.class"] = new(
            $"{NoClasses}, so users would get other names (see ssl.principal.mapping.rules and sasl.oauthbearer.sub.claim.name)",
            $"{Kafka}.authenticator.DefaultKafkaPrincipalBuilder", $"{Kafka}.auth.DefaultPrincipalBuilder"),
        ["sasl.server.callback.handler.class"] = new(
            $"{NoClasses}, so it would check logins against its own users, and tokens by sasl.oauthbearer.*",
            $"{Kafka}.oauthbearer.OAuthBearerValidatorCallbackHandler", $"{Kafka}.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
            $"{Kafka}.plain.internals.PlainServerCallbackHandler", $"{Kafka}.scram.internals.ScramServerCallbackHandler"),
        ["sasl.oauthbearer.jwt.validator.class"] = new(
            $"{NoClasses}, so it would check only the signature, the times, the issuer and the audience of a token",
            $"{Kafka}.oauthbearer.DefaultJwtValidator", $"{Kafka}.oauthbearer.BrokerJwtValidator"),
        ["max.decompressed.message.bytes"] = new("this broker has no such limit for one record", "2147483639"),
        ["security.providers"] = new(SystemTls),
        ["ssl.provider"] = new(SystemTls, "SunJSSE"),
        ["ssl.engine.factory.class"] = new(SystemTls, $"{Kafka}.ssl.DefaultSslEngineFactory"),
        ["ssl.keymanager.algorithm"] = new(SystemTls, "SunX509", "NewSunX509", "PKIX"),
        ["ssl.trustmanager.algorithm"] = new(SystemTls, "SunX509", "PKIX"),
        ["ssl.cipher.suites"] = new("the operating system chooses the cipher suites, so restrict them there"),
        ["ssl.keystore.key"] = new("keys are read from files only, so save it in the file of ssl.keystore.location"),
        ["ssl.keystore.certificate.chain"] = new("certificates are read from files only, so save them in that of ssl.keystore.location"),
        ["ssl.truststore.certificates"] = new("certificates are read from files only, so save them in that of ssl.truststore.location"),
    };

    public static IReadOnlyCollection<string> Names => ByName.Keys;

    /// <summary>Why the broker cannot follow a key; null if ignoring the key takes no protection away.</summary>
    public static string? Refusal(string name, string value) =>
        ByName.TryGetValue(name, out Protection? protection) && value.Length > 0 && !protection.Given.Contains(value)
            ? $"cannot be followed: {protection.Reason}. Remove the key if you accept that"
            : null;

    /// <param name="Reason">What would happen without it.</param>
    /// <param name="Given">The values that ask for no more than this broker does.</param>
    private sealed record Protection(string Reason, params string[] Given);
}
