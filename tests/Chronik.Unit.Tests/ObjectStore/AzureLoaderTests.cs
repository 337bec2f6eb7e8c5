using System.Reflection;
using Chronik.Architecture.Tests;

namespace Chronik.ObjectStore.Tests;

public sealed class AzureLoaderTests
{
    [Fact]
    public void A_location_in_Azure_opens_its_store()
    {
        using IObjectStore store = StoreLocation.Open("azure://account/backups?credentials=key");
        Assert.IsType<AzureStore>(store);
    }

    [Fact]
    public void The_loader_and_the_guide_ask_for_the_version_that_the_store_needs()
    {
        AssemblyName needed = typeof(AzureStore).Assembly.GetReferencedAssemblies().Single(name => name.Name == AzureLoader.Sdk.Name);
        Assert.Equal(needed.Version, AzureLoader.Sdk.Version);
        Assert.Contains($"{needed.Name} --version {needed.Version?.ToString(3)}", Repository.Read("docs/operate/azure.md"));
    }

    [Theory]
    [InlineData("Missing.Sdk")]
    [InlineData("Azure.Storage.Blobs")]
    public void A_missing_or_older_package_is_named(string name) =>
        Assert.StartsWith($"needs the package {name} 99.1.0 or later", AzureLoader.WhyNotLoadable(new($"{name}, Version=99.1.0.0")));
}
