namespace Chronik.ObjectStore.Tests;

/// <summary>A wrong location is refused with advice, and its secrets are not repeated.</summary>
public sealed class AzureLocationTests
{
    [Theory]
    [InlineData("azure://shop/backups?credentials=key", "azure://shop/backups/")]
    [InlineData("azure://shop/my-backups/a/b/?credentials=managed-identity", "azure://shop/my-backups/a/b/")]
    public void A_location_names_the_account_the_container_and_the_kind_of_credentials(string location, string name)
    {
        Assert.Null(StoreLocation.Refusal(location));
        Assert.Equal(name, AzureLocation.Parse(location)!.Name);
    }

    [Theory]
    [InlineData("azure://", "names no storage account")]
    [InlineData("azure://shop.example/backups?credentials=key", "names no storage account")]
    [InlineData("azure://shop:SECRET@host/backups?credentials=key", "names no storage account")]
    [InlineData("azure://shop?credentials=key", "names no container")]
    [InlineData("azure://shop/Backups?credentials=key", "names no container")]
    [InlineData("azure://shop/backups/../a?credentials=key", "has a prefix that Azure would change")]
    [InlineData("azure://shop/backups", "the kind of its credentials")]
    [InlineData("azure://shop/backups?credentials=SECRET", "the kind of its credentials")]
    [InlineData("azure://shop/backups?credentials=sas&sig=SECRET", "the kind of its credentials")]
    [InlineData("https://shop.blob.core.windows.net/backups?sp=r&sig=SECRET", "of Azure: write azure://ACCOUNT")]
    [InlineData("https://shop.DFS.core.windows.net/", "of Azure: write azure://ACCOUNT")]
    [InlineData("AccountName=shop;AccountKey=SECRET", "of Azure: write azure://ACCOUNT")]
    [InlineData("sp=r&sig=SECRET", "relative path")]
    public void A_wrong_location_is_refused(string location, string advice)
    {
        Assert.Contains(advice, StoreLocation.Refusal(location));
        Assert.DoesNotContain("SECRET", StoreLocation.WithoutSecrets(location) + StoreLocation.Refusal(location));
    }
}
