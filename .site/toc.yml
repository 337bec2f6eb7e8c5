# The bar at the top. Navigation.cs and ApiReference.cs make the navigation at the side.
- name: Manual
  href: obj/pages/docs/index.md
- name: API
  uid: Chronik.Client
